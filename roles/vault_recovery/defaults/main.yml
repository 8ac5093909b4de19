---
# `make format` copies the values that settings.py and procedure_options.py in module_utils/vault/recovery/engine declare.
# API addresses of the nodes. By default, the pods in vault_recovery_kubernetes, or vault_api_addr of every host in the inventory group `vault`.
# A host without vault_api_addr reports the address and the systemd unit of its server.
vault_recovery_nodes: []
# StatefulSet that runs the nodes, such as {namespace: vault, statefulset: vault}. The playbook then reaches the nodes with kubectl.
vault_recovery_kubernetes: {}
# Name that the certificate of every node must have, if it does not have the host name of the node.
vault_recovery_tls_server_name: ""
# HOST:PORT to connect to, by the HOST:PORT of a node.
vault_recovery_resolve: {}
vault_recovery_ca_cert: "{{ lookup('custodes.security_dr._call', 'inputs.logins.vault_default', 'ca_cert') }}"
vault_recovery_namespace: ""

# Path to a snapshot or to a directory of snapshots. If vault_recovery_store is set, the value can also be "latest",
# "previous", a snapshot name or a timestamp. A timestamp selects the newest snapshot that was taken at or before it.
vault_recovery_snapshot: ""
# Snapshot store. It takes the same options as a store in the vault_snapshot_fetch module, such as type, bucket and
# prefix. If empty, vault_store is used.
vault_recovery_store: {}
# More stores. The recovery uses the newest valid copy in any of the stores.
vault_recovery_other_stores: []
# Private key for the stores that have age_recipients. If empty, the playbook prompts for it.
vault_recovery_age_identity: ""
vault_recovery_snapshot_candidates: 3
# Seal type of the snapshots to consider. "shamir" selects escrow snapshots, which need no KMS. The nodes must use the
# same seal type.
vault_recovery_seal: ""
# "auto" writes the data directories of empty nodes where that is possible. "api" always uses the server's restore API.
vault_recovery_method: auto
# Login paths whose leases and tokens are not restored, such as auth/approle/login.
vault_recovery_drop_leases: []

# Set to true to restore a Vault snapshot on OpenBao, or vice versa. Test that pair of versions first.
vault_recovery_allow_other_product: false
# Set to true to replay the archived Raft log without the store's log_key.
vault_recovery_accept_unauthenticated_log: false
# Set to true to restore even if OpenBao would remove audit devices that have no audit stanza in the node configuration.
vault_recovery_allow_audit_removal: false
# Address of the cluster that holds the key of a transit seal. The preflight checks that this cluster is unsealed.
# By default, the address in vault_server_seal_options of the nodes. An empty string skips the check.
vault_recovery_transit_url: null

# Name of the cluster whose data may be replaced. Setting it confirms that you want to replace that data.
vault_recovery_confirm: ""

# Set to true if the nodes to recover cannot reach the source cluster (the cluster that the snapshot was taken from).
# The source cluster may then keep running.
vault_recovery_origin_isolated: false
# Set to true if the nodes replace production, or to false for a rehearsal or a copy, which writes nothing to the store.
vault_recovery_takeover: null

# On blank hosts, these replace the questions: whether the seal key is lost, the values that the kit does not hold, and a token for the cluster's PKI.
vault_recovery_seal_lost: null
vault_recovery_server_secrets: {}
vault_recovery_pki_token: ""

# Authentication options for the restored cluster, such as auth_method, role_id and secret_id.
vault_recovery_auth: {}
# Set to true if the node configuration allows generating a root token from key shares. Vault 2 and newer
# and OpenBao 2.5.3 and newer do not allow this by default. The recovery needs such a token if vault_recovery_auth is
# empty.
vault_recovery_generate_root_enabled: false
# Token or key shares of the cluster to replace. Only needed if that cluster holds data.
vault_recovery_target_token: ""
vault_recovery_target_key_shares: []

# Secrets that every node must be able to read, and paths that must issue credentials.
vault_recovery_canaries: []
vault_recovery_dynamic_canaries: []

# Recovery time objective and recovery point objective, in seconds. The default RPO matches the VaultSnapshotStale alert
# threshold. The record shows whether the objectives were met. A missed objective does not fail the recovery.
vault_recovery_rto: 900
vault_recovery_rpo: "{{ vault_rpo | default(93600, true) }}"
vault_recovery_wait_timeout: 120
vault_recovery_redundancy_timeout: 120

# Directory on the controller for the journal, the lock, the temporary keys and the records. Each cluster needs its own
# directory.
vault_recovery_directory: "{{ 'vault-recovery' | custodes.security_dr.controller_path }}"
# Path on the controller to a metrics file for the node_exporter textfile collector. The Grafana dashboard shows it as an annotation.
vault_recovery_metrics_file: ""
# Lock on each node, which prevents a simultaneous recovery from another controller. A reboot removes it.
vault_recovery_lock_path: /run/vault-recovery.lock
# ID of another recovery whose locks you want to take over. Set it only if you know that the other recovery's
# ansible-playbook process is no longer running.
vault_recovery_force_unlock: ""
# Commands that stop and start Vault on a node. They run as root. Host variables override them.
vault_recovery_stop_command: systemctl stop {{ __vault_recovery_unit }}
vault_recovery_start_command: systemctl start {{ __vault_recovery_unit }}
# Vault's data directory. The preflight checks its free space on nodes that are hosts of the inventory group `vault`.
vault_recovery_data_path: /opt/{{ __vault_recovery_product }}/data
# Kinds of risks that do not stop the recovery. The kinds are audit, seal_key, key_shares, leases, clock, addresses and plugins.
vault_recovery_accept_risks: []
# Audit log directories that the playbook may create if they are missing. The preflight lists the missing directories.
vault_recovery_create_directories: []
# Directories under which the playbook may create audit log directories.
vault_recovery_directory_prefixes: [/var/log]
# Name of the server's systemd unit. The default is vault or openbao. A host variable overrides it.
vault_recovery_service: "{{ __vault_recovery_unit }}"
# Command that prints the server log, if you do not use journalctl. It runs on each node, or on the controller if the
# nodes are not in the inventory.
vault_recovery_log_command: ""
# Set by the role dr_drill, which recovers an isolated copy: hosts, directory, lock_id and rto.
vault_recovery_drill: {}
# Set by fail_over_vault and fail_back_vault: to, confirm, lost, command, directory and planned_only.
vault_recovery_failover: {}
