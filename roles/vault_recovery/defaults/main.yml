---
# meta/argument_specs.yml describes these variables.
# `make format` copies the values that settings.py and procedure_options.py in module_utils/vault/recovery/engine declare.
vault_recovery_nodes: []
vault_recovery_kubernetes: {}
vault_recovery_tls_server_name: ""
vault_recovery_resolve: {}
vault_recovery_ca_cert: "{{ lookup('custodes.security_dr._call', 'inputs.logins.vault_default', 'ca_cert') }}"
vault_recovery_namespace: ""

vault_recovery_snapshot: ""
vault_recovery_store: {}
vault_recovery_other_stores: []
vault_recovery_age_identity: ""
vault_recovery_snapshot_candidates: 3
vault_recovery_seal: ""
vault_recovery_method: auto
vault_recovery_drop_leases: []

vault_recovery_allow_other_product: false
vault_recovery_accept_unauthenticated_log: false
vault_recovery_transit_url: null

vault_recovery_confirm: ""

vault_recovery_origin_isolated: false
vault_recovery_takeover: null

vault_recovery_reachable: []
vault_recovery_seal_lost: null
vault_recovery_server_secrets: {}
vault_recovery_pki_token: ""

vault_recovery_auth: {}
vault_recovery_generate_root_enabled: false
vault_recovery_target_token: ""
vault_recovery_target_key_shares: []

vault_recovery_canaries: []
vault_recovery_dynamic_canaries: []

vault_recovery_rto: 900
vault_recovery_rpo: "{{ vault_rpo | default(93600, true) }}"
vault_recovery_wait_timeout: 120
vault_recovery_redundancy_timeout: 120

vault_recovery_directory: "{{ 'vault-recovery' | custodes.security_dr.controller_path }}"
vault_recovery_metrics_file: ""
vault_recovery_lock_path: /run/vault-recovery.lock
vault_recovery_force_unlock: ""
vault_recovery_stop_command: systemctl stop {{ __vault_recovery_unit }}
vault_recovery_start_command: systemctl start {{ __vault_recovery_unit }}
vault_recovery_data_path: /opt/{{ __vault_recovery_product }}/data
vault_recovery_accept_risks: []
vault_recovery_create_directories: []
vault_recovery_directory_prefixes: [/var/log]
vault_recovery_service: "{{ __vault_recovery_unit }}"
vault_recovery_log_command: ""
vault_recovery_drill: {}
vault_recovery_failover: {}
