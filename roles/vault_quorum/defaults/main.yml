---
# meta/argument_specs.yml describes these variables.
# `make format` copies the values that procedure_options.py in module_utils/vault/recovery/engine declares.
vault_quorum_lost: []

vault_quorum_node_id: ""
vault_quorum_data_path: ""
vault_quorum_stop_command: ""
vault_quorum_start_command: ""

vault_quorum_stop_timeout: 60
vault_quorum_wait_timeout: 120

vault_quorum_directory: "{{ 'vault-quorum' | custodes.security_dr.controller_path }}"
