---
argument_specs:
  main:
    short_description: (Internal) Run the steps of a Vault recovery
    description:
      - This entry point always fails, because only a playbook can run the steps of this role.
    options: {}
  begin:
    short_description: Start a recovery and choose the snapshot
    description:
      - Each of the seven steps has its own task file, and all use these options. C(playbooks/recover_vault.yml) runs them in order.
    options:
      vault_recovery_snapshot:
        description: >-
          Snapshot in the store: V(latest), V(previous), a name, or an ISO 8601 time, which selects the newest stored state up to then. It
          can also be a file or a directory on the controller, or a URL, which uses the store's credentials. A value with a slash is a path,
          unless it is in a date folder of the store, such as V(2026-12-01/node.snap).
        type: str
        default: ""
      vault_recovery_store:
        description: >-
          Snapshot store as a URL, a path or a dictionary. If empty, the recovery uses C(vault_store). The default snapshot is the latest.
        type: raw
        default: {}
      vault_recovery_nodes:
        description: API addresses of all nodes. By default, each host in the inventory group C(vault) has its C(vault_api_addr), or
          else reports its server's address and systemd unit.
        type: list
        elements: str
      vault_recovery_ca_cert:
        description: PEM file on the controller with the CA certificates of the nodes.
        type: str
      vault_recovery_auth:
        description: >-
          Credentials for reading the canaries from the restored cluster. Accepts the authentication options of the
          Vault modules. If the cluster has no mount C(auth/approle), an AppRole's mount defaults to that of the recovery login in the manifest.
          Without credentials, the recovery generates a root token from key shares, or asks for a token if the nodes refuse that.
        type: dict
        default: {}
      vault_recovery_canaries:
        description: >-
          Paths of KV secrets that every node must be able to read. If empty, the recovery reads the canary of C(protect_vault), if the manifest
          shows it and O(vault_recovery_auth) is empty or is a login of C(protect_vault).
        type: list
        elements: str
        default: []
      vault_recovery_confirm:
        description: Name of the cluster whose data may be replaced. If it is empty and the cluster holds data, the playbook asks.
        type: str
        default: ""
      vault_recovery_kubernetes:
        description:
          - StatefulSet that runs the nodes, with C(namespace), C(statefulset) (by default V(vault)), C(kubeconfig) and C(context).
          - If set, the playbook reaches the nodes with C(kubectl), and O(vault_recovery_nodes) defaults to all pods.
        type: dict
        default: {}
      vault_recovery_tls_server_name:
        description: Name that the certificate of every node must have, if it does not have the host name of the node.
        type: str
        default: ""
      vault_recovery_resolve:
        description: Dictionary that maps the C(HOST:PORT) of a node to the C(HOST:PORT) to connect to.
        type: dict
        default: {}
      vault_recovery_namespace:
        description: Namespace of the canaries, in Vault Enterprise or OpenBao.
        type: str
        default: ""
      vault_recovery_other_stores:
        description: More stores beside O(vault_recovery_store). The recovery uses the newest valid copy in any of them.
        type: raw
        default: []
      vault_recovery_age_identity:
        description: Private age key for the stores that have C(age_recipients). If empty, the playbook prompts for it.
        type: str
        default: ""
        no_log: true
      vault_recovery_snapshot_candidates:
        description: Maximum number of snapshots to verify, newest first, until one is valid.
        type: int
        default: 3
      vault_recovery_seal:
        description:
          - Seal type of the snapshots to consider, as recorded in their manifests. V(shamir) restores exactly an escrow
            snapshot, and none of the later snapshots that it opens.
        type: str
        default: ""
      vault_recovery_accept_unauthenticated_log:
        description: Whether to replay the archived Raft log without the store's C(log_key). Anyone who can write to the store could have forged it.
        type: bool
        default: false
      vault_recovery_method:
        description:
          - How empty nodes get the snapshot. V(auto) writes their data directories if a restore test has proven that with their server version.
            Otherwise, it uses the server's API.
          - V(write) writes them without such a test, for example from a single snapshot file.
          - V(api) always takes the vendor's way. It initializes a temporary cluster, and uploads the snapshot to it.
        type: str
        choices: [auto, api, write]
        default: auto
        version_added: 2.0.0
      vault_recovery_drop_leases:
        description: >-
          Login paths whose leases and tokens are not restored, such as V(auth/approle/login), and roles whose leases are not, such as V(database/creds/app).
        type: list
        elements: str
        default: []
        version_added: 1.3.0
      vault_recovery_allow_other_product:
        description: Whether to restore a Vault snapshot on OpenBao, or vice versa. Test that pair of versions first.
        type: bool
        default: false
      vault_recovery_origin_isolated:
        description: >-
          Whether the source cluster may keep running, because the nodes are isolated from it. If V(false), the preflight looks for that
          cluster on the node that the manifest names, and on the other hosts of the group C(vault). It queries them from the nodes, or else
          from the controller.
        type: bool
        default: false
      vault_recovery_takeover:
        description: >-
          Whether the nodes replace production. In a recovery kit, V(true) installs their agents, and updates the kit. V(false) is for a rehearsal
          or a copy, and changes neither the store nor the kit. On blank hosts, the default is to ask, and to fail without a terminal.
          For pods, the default is to ask, too. If their StatefulSet is missing, both values allow the installation of the kit's Helm release.
        type: bool
        version_added: 1.2.0
      vault_recovery_reachable:
        description: In a rehearsal on blank hosts, each further C(HOST:PORT) that the servers may reach, such as an HSM or the proxy of the KMS.
        type: list
        elements: str
        default: []
        version_added: 3.0.0
      vault_recovery_seal_lost:
        description: Whether servers on blank hosts get no seal, and use the escrow snapshot. The default is to ask, and V(false) without a terminal.
        type: bool
        version_added: 1.2.0
      vault_recovery_server_secrets:
        description: For blank hosts, the values that the kit's page lists, by their name. An empty value omits the setting. A host variable overrides it.
        type: dict
        default: {}
        version_added: 1.2.0
      vault_recovery_pki_token:
        description: For blank hosts, a token with which the restored cluster signs the certificates of its nodes.
        type: str
        default: ""
        no_log: true
        version_added: 1.2.0
      vault_recovery_generate_root_enabled:
        description: >-
          Whether you have allowed the nodes to generate a root token from key shares. Vault 2, and OpenBao since 2.5.3, refuse that by
          default.
        type: bool
        default: false
      vault_recovery_target_token:
        description: Token for the cluster being replaced.
        type: str
        default: ""
        no_log: true
      vault_recovery_target_key_shares:
        description: >-
          Key shares of the cluster being replaced. Used if O(vault_recovery_target_token) is empty. The default is
          C(vault_key_shares).
        type: raw
        default: []
      vault_recovery_dynamic_canaries:
        description: Paths that must issue credentials, such as C(database/creds/readonly).
        type: list
        elements: str
        default: []
      vault_recovery_rto:
        description: >-
          Recovery time objective in seconds. If it is missed, the record says so, but the recovery does not fail. Also accepts a duration,
          such as V(15m).
        type: raw
        default: 900
      vault_recovery_rpo:
        description: >-
          Objective for the data's age at the start of the recovery, in seconds. The default is C(vault_rpo), or else 26 hours, as for the alert
          C(VaultSnapshotStale). A miss only shows in the record. Also accepts a duration, such as V(26h).
        type: raw
        default: 93600
      vault_recovery_wait_timeout:
        description: Timeout in seconds for each wait for the nodes, plus 1 for each 8 MB that they load. Also accepts a duration, such as V(15m).
        type: raw
        default: 120
      vault_recovery_redundancy_timeout:
        description: >-
          Seconds to wait until the cluster tolerates the loss of a node. V(0) skips the wait. Also accepts a duration, such as V(15m).
        type: raw
        default: 120
      vault_recovery_directory:
        description: >-
          Directory on the controller for the journal, the lock, the temporary keys and the records. Each cluster needs its own.
          The default is C(./vault-recovery).
        type: path
      vault_recovery_metrics_file:
        description: File on the controller for node_exporter's textfile collector, in an existing directory. Each cluster needs its own.
        type: str
        default: ""
      vault_recovery_lock_path:
        description: >-
          Lock on each node, which prevents a simultaneous recovery from another controller. Its directory must be writable only by root, and be
          cleared at reboot. Two clusters on the same hosts need two paths.
        type: str
        default: /run/vault-recovery.lock
      vault_recovery_force_unlock:
        description: >-
          ID of another recovery whose lock to take over, from the error message. Set it only if that recovery's process has ended.
        type: str
        default: ""
      vault_recovery_stop_command:
        description: >-
          Command that stops Vault on a node. It runs with C(become). A host variable overrides it. The default is C(systemctl stop vault)
          or C(systemctl stop openbao).
        type: str
      vault_recovery_start_command:
        description: Command that starts Vault on a node, like O(vault_recovery_stop_command).
        type: str
      vault_recovery_data_path:
        description: Vault's data directory, if the preflight cannot find it in the running server. The preflight checks its free space.
          The default is C(/opt/vault/data), or C(/opt/openbao/data) for OpenBao.
        type: str
      vault_recovery_transit_url:
        description:
          - Address of the cluster that holds the key of a transit seal. The preflight checks from the controller that
            this cluster is unsealed.
          - The default is C(address) in the nodes' C(vault_server_seal_options). An empty string skips the check.
        type: str
      vault_recovery_accept_risks:
        description: Names of the accepted risks. It has the same effect as C(custodes_accept_risks).
        type: list
        elements: str
        default: []
      vault_recovery_create_directories:
        description: Missing audit log directories that the playbook may create. The preflight lists the missing ones.
        type: list
        elements: str
        default: []
      vault_recovery_directory_prefixes:
        description: Directories under which the playbook may create audit log directories.
        type: list
        elements: str
        default: [/var/log]
      vault_recovery_service:
        description: Name of the server's systemd unit. The default is vault or openbao. A host variable overrides it.
        type: str
      vault_recovery_log_command:
        description: Command that prints the server log, if you do not use journalctl. It runs on each node, or on the
          controller if the nodes are not in the inventory.
        type: str
        default: ""
      vault_recovery_drill:
        description: Set by the role C(dr_drill), with C(hosts), C(directory), C(lock_id) and C(rto).
        type: dict
        default: {}
      vault_recovery_failover:
        description:
          - Set by the playbooks C(fail_over_vault) and C(fail_back_vault) for the task file C(failover), with C(to), C(confirm),
            C(lost), C(command), C(directory) and C(planned_only).
        type: dict
        default: {}
