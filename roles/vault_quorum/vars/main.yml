---
# The options of the procedure. plugins/module_utils/vault/recovery/engine/settings.py has their types, and the default for `none`.
__vault_quorum_options: >-
  {{ lookup('custodes.security_dr._call', 'recovery.options.read_options', __vault_quorum_shared) | combine({
    'quorum': true,
    'quorum_lost': vault_quorum_lost,
    'quorum_data_path': vault_quorum_data_path,
    'quorum_wait_timeout': vault_quorum_wait_timeout,
    'directory': vault_quorum_directory,
    'ca_cert': vault_recovery_ca_cert | default(lookup('custodes.security_dr._call', 'inputs.logins.vault_default', 'ca_cert'), true),
    'key_shares': vault_key_shares | default(none),
    'ask_token': vault_ask_token | default(none),
    'versions': {
      'ansible': ansible_version.full,
    },
  }) }}
# The options that come from the variables of the role vault_recovery.
__vault_quorum_shared: [kubernetes, tls_server_name, resolve, namespace, store, auth, previous_auth, generate_root_enabled, canaries,
                        dynamic_canaries, rpo, rto, wait_timeout, redundancy_timeout, metrics_file, force_unlock, log_command]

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
    {{ hostvars[item.host].vault_quorum_stop_timeout | default(vault_quorum_stop_timeout)
    | custodes.security_dr._call('inputs.texts.duration', 'vault_quorum_stop_timeout') }}
  log_command: "{{ hostvars[item.host].vault_recovery_log_command | default(vault_recovery_log_command) | default('') }}"
  service: "{{ hostvars[item.host].vault_recovery_service | default(vault_recovery_service) | default(__vault_quorum_product) }}"
  lock_path: "{{ hostvars[item.host].vault_recovery_lock_path | default(__vault_quorum_lock_path) }}"
__vault_quorum_product: "{{ hostvars[item.host].vault_product | default(vault_product) | default('vault') | lower }}"
__vault_quorum_lock_path: "{{ vault_recovery_lock_path | default('/run/vault-recovery.lock') }}"
