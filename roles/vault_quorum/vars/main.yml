---
# plugins/plugin_utils/recovery/options.py reads this to select the procedure.
__vault_quorum_is_selected: true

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
