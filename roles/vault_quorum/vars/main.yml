---
# The options of the procedure. plugins/module_utils/recovery/engine/settings.py has their types, and the default for `none`.
__vault_quorum_options: >-
  {{ {
    'quorum': true,
    'quorum_lost': vault_quorum_lost,
    'quorum_data_path': vault_quorum_data_path,
    'quorum_wait_timeout': vault_quorum_wait_timeout,
    'directory': vault_quorum_directory,
    'ca_cert': vault_recovery_ca_cert | default(lookup('custodes.security_dr._vault_default', 'ca_cert'), true),
    'kubernetes': vault_recovery_kubernetes | default({}) | custodes.security_dr._pods(vault_kubernetes | default('')) or none,
    'tls_server_name': vault_recovery_tls_server_name | default(none),
    'resolve': vault_recovery_resolve | default(none),
    'namespace': vault_recovery_namespace | default(none),
    'store': vault_recovery_store | default(none),
    'key_shares': vault_recovery_key_shares | default(vault_key_shares) | default(none),
    'auth': vault_recovery_auth | default(none),
    'previous_auth': vault_protect_previous_auth | default([]),
    'generate_root_enabled': vault_recovery_generate_root_enabled | default(none),
    'canaries': vault_recovery_canaries | default(none),
    'dynamic_canaries': vault_recovery_dynamic_canaries | default(none),
    'rpo': vault_recovery_rpo | default(vault_rpo | default(none, true)),
    'wait_timeout': vault_recovery_wait_timeout | default(none),
    'metrics_file': vault_recovery_metrics_file | default(none),
    'force_unlock': vault_recovery_force_unlock | default(none),
    'log_command': vault_recovery_log_command | default(none),
    'rto': vault_recovery_rto | default(lookup('custodes.security_dr.renamed', 'vault_recovery_rto', default=900)),
    'redundancy_timeout': vault_recovery_redundancy_timeout | default(lookup('custodes.security_dr.renamed', 'vault_recovery_redundancy_timeout', default=120)),
    'typed_key_shares': __vault_quorum_prompt.user_input | default(none),
    'ask_token': vault_ask_token | default(none),
    'typed_token': __vault_quorum_token.user_input | default(none),
    'versions': {
      'ansible': ansible_version.full,
    },
  } }}

# The settings that a host can override, for the host of an operation.
__vault_quorum_host:
  stop_command: >-
    {{ hostvars[item.host].vault_quorum_stop_command | default(vault_quorum_stop_command)
    or hostvars[item.host].vault_recovery_stop_command | default(vault_recovery_stop_command) | default('systemctl stop ' ~ __vault_quorum_product) }}
  start_command: >-
    {{ hostvars[item.host].vault_quorum_start_command | default(vault_quorum_start_command)
    or hostvars[item.host].vault_recovery_start_command | default(vault_recovery_start_command) | default('systemctl start ' ~ __vault_quorum_product) }}
  data_path: >-
    {{ hostvars[item.host].vault_quorum_data_path | default(vault_quorum_data_path)
    or hostvars[item.host].vault_recovery_data_path | default(vault_recovery_data_path) | default('/opt/' ~ __vault_quorum_product ~ '/data') }}
  stop_timeout: >-
    {{ hostvars[item.host].vault_quorum_stop_timeout | default(vault_quorum_stop_timeout) | custodes.security_dr.duration('vault_quorum_stop_timeout') }}
  log_command: "{{ hostvars[item.host].vault_recovery_log_command | default(vault_recovery_log_command) | default('') }}"
  service: "{{ hostvars[item.host].vault_recovery_service | default(vault_recovery_service) | default(__vault_quorum_product) }}"
  lock_path: "{{ hostvars[item.host].vault_recovery_lock_path | default(__vault_quorum_lock_path) }}"
__vault_quorum_product: "{{ hostvars[item.host].vault_product | default(vault_product) | default('vault') | lower }}"
__vault_quorum_lock_path: "{{ vault_recovery_lock_path | default('/run/vault-recovery.lock') }}"
