---
argument_specs:
  main:
    short_description: Recover a Vault cluster that has lost its quorum
    description:
      - Fails, because a playbook runs the steps of this role. The other entry points have the options.
    options: {}
  survey:
    short_description: Read the data folder of a node
    description:
      - The first step. C(playbooks/recover_vault_quorum.yml) runs the entry points of this role in the right order.
      - C(vault_recovery_ca_cert), C(vault_recovery_key_shares), C(vault_recovery_auth), C(vault_recovery_canaries) and the
        other options for the verification are options of the role C(vault_recovery).
    options: &options
      vault_quorum_lost:
        description:
          - Names of the permanently lost hosts. They must be exactly the hosts that do not answer.
          - A node without a host in the inventory is named by its C(node_id).
        type: list
        elements: str
        default: []
      vault_quorum_node_id:
        description: Vault's C(node_id), if it differs from the name of the host and the address does not identify the node.
        type: str
        default: ""
      vault_quorum_data_path:
        description: Vault's data folder on the host. Defaults to C(vault_recovery_data_path), else V(/opt/vault/data).
        type: str
      vault_quorum_stop_command:
        description: Command that stops Vault, run as root. Defaults to C(vault_recovery_stop_command), else C(systemctl).
        type: str
      vault_quorum_start_command:
        description: Command that starts Vault, run as root. Defaults to C(vault_recovery_start_command), else C(systemctl).
        type: str
      vault_quorum_stop_timeout:
        description: Longest wait until Vault has stopped, in seconds.
        type: int
        default: 60
      vault_quorum_wait_timeout:
        description: Longest wait until the survivors serve requests, in seconds.
        type: int
        default: 120
      vault_quorum_directory:
        description: Folder on the controller for the journal, the lock and the records.
        type: path
  preflight:
    short_description: Check that the quorum is lost
    description: A step of C(playbooks/recover_vault_quorum.yml).
    options: *options
  aside:
    short_description: Move the data of a lost node aside
    description: A step of C(playbooks/recover_vault_quorum.yml).
    options: *options
  peers:
    short_description: Write peers.json on a survivor
    description: A step of C(playbooks/recover_vault_quorum.yml).
    options: *options
  serve:
    short_description: Wait until the survivors serve
    description: A step of C(playbooks/recover_vault_quorum.yml).
    options: *options
  start:
    short_description: Start Vault on a node
    description: A step of C(playbooks/recover_vault_quorum.yml).
    options: *options
  join:
    short_description: Start Vault on a node that joins
    description: A step of C(playbooks/recover_vault_quorum.yml).
    options: *options
  verify:
    short_description: Read the canaries and write the record
    description: A step of C(playbooks/recover_vault_quorum.yml).
    options: *options
  recheck:
    short_description: Check that the quorum is still lost
    description: A step of C(playbooks/recover_vault_quorum.yml).
    options: *options
