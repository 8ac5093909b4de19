---
argument_specs:
  main:
    short_description: (Internal) Recover a Vault cluster that has lost its quorum
    description:
      - This entry point always fails. Use the playbook, which runs the role's steps in order. The options are
        documented under the entry point C(begin).
    options: {}
  begin:
    short_description: Start a quorum recovery and read the Raft data of every node
    description:
      - The first step. C(playbooks/recover_vault_quorum.yml)
        then runs C(plan), C(reset), C(create), C(rejoin), C(verify), C(finish) and C(unlock).
      - C(vault_recovery_ca_cert), C(vault_recovery_auth), C(vault_recovery_canaries) and
        the other verification options belong to the C(vault_recovery) role.
    options:
      vault_quorum_lost:
        description:
          - Names of the permanently lost hosts. The list must exactly match the hosts that do not respond.
          - If a node is not in the inventory, specify its C(node_id).
        type: list
        elements: str
        default: []
      vault_quorum_node_id:
        description: The ID of this host's node in the stored Raft configuration. Set it only if the playbook cannot match
          the host by its server's settings, its name or its address.
        type: str
        default: ""
      vault_quorum_data_path:
        description: >-
          Vault's data directory on the host. Defaults to C(vault_recovery_data_path). If that is not set, the default
          is V(/opt/vault/data), or V(/opt/openbao/data) if C(vault_product) is V(openbao). In Kubernetes, the default is
          the mount point of the data volume.
        type: str
      vault_quorum_stop_command:
        description: >-
          Command that stops Vault, run as root. Defaults to C(vault_recovery_stop_command) if set, otherwise
          C(systemctl).
        type: str
      vault_quorum_start_command:
        description: >-
          Command that starts Vault, run as root. Defaults to C(vault_recovery_start_command) if set, otherwise
          C(systemctl).
        type: str
      vault_quorum_stop_timeout:
        description: Maximum time to wait for Vault to stop, in seconds. Also accepts a duration, such as V(90s).
        type: raw
        default: 60
      vault_quorum_wait_timeout:
        description: Maximum time to wait for the surviving nodes to serve requests, in seconds. Also accepts a duration, such as V(15m).
        type: raw
        default: 120
      vault_quorum_directory:
        description: Directory on the controller for the journal, the lock and the records. The default is C(./vault-quorum).
        type: path
