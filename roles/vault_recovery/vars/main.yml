---
# The settings that a host can override, for the host of an operation.
__vault_recovery_host:
  stop_command: >-
    {{ hostvars[item.host].vault_recovery_stop_command | default(hostvars.localhost.vault_recovery_stop_command) | default(vault_recovery_stop_command) }}
  start_command: >-
    {{ hostvars[item.host].vault_recovery_start_command | default(hostvars.localhost.vault_recovery_start_command) | default(vault_recovery_start_command) }}
  log_command: >-
    {{ hostvars[item.host].vault_recovery_log_command | default(hostvars.localhost.vault_recovery_log_command) | default(vault_recovery_log_command) }}
  service: >-
    {{ hostvars[item.host].vault_recovery_service | default(hostvars.localhost.vault_recovery_service) | default(vault_recovery_service) }}
  lock_path: >-
    {{ hostvars[item.host].vault_recovery_lock_path | default(hostvars.localhost.vault_recovery_lock_path) | default(vault_recovery_lock_path) }}
  data_path: >-
    {{ hostvars[item.host].vault_recovery_data_path | default(hostvars.localhost.vault_recovery_data_path) | default(vault_recovery_data_path) }}

# The hosts that this host of the play works for. The controller also works for those that are not in the play: with --limit,
# in a drill, and after a failed step.
__vault_recovery_own_hosts: >-
  {{ ansible_play_batch | intersect([inventory_hostname])
  + (groups.all | difference(ansible_play_batch) if inventory_hostname == ansible_play_hosts_all[0] else []) }}

# There is no request if the step before was skipped, as in rebuild_vault with --check.
__vault_recovery_operations: "{{ vault_recovery_result.request.operations | default([]) | selectattr('host', 'in', __vault_recovery_own_hosts) | list }}"

__vault_recovery_answers: >-
  {{ ansible_play_batch | map('extract', hostvars) | map(attribute='__vault_recovery_performed.results', default=[]) | flatten }}

__vault_recovery_site_answers: >-
  {{ ansible_play_hosts_all | map('extract', hostvars) | map(attribute='__vault_recovery_site_answer', default={}) | selectattr('item', 'defined') | list }}

# `vault` or `openbao`: vault_product in the inventory, or else the product that the nodes report.
__vault_recovery_product: "{{ vault_recovery_result.product | default('vault') }}"

# The unit that the host of an operation has reported, or else the usual one.
__vault_recovery_unit: "{{ item.settings.unit | default(__vault_recovery_product) }}"
