---
# `make format` copies the values that procedure_options.py in module_utils/vault/recovery/engine declares.
# Names of the hosts that are permanently lost. The operator sets them for each recovery.
vault_quorum_lost: []

# Vault's node_id on this host. Set it only if the node_id differs from the inventory hostname and the node cannot be
# identified by its address.
vault_quorum_node_id: ""
# If these options are empty, the corresponding options of recover-vault.yml apply.
vault_quorum_data_path: ""
vault_quorum_stop_command: ""
vault_quorum_start_command: ""

# Timeouts in seconds.
vault_quorum_stop_timeout: 60
vault_quorum_wait_timeout: 120

# Directory on the controller for the journal, the lock and the records.
vault_quorum_directory: "{{ 'vault-quorum' | custodes.security_dr.controller_path }}"
