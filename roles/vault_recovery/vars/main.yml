---
# The options of the procedure. plugins/module_utils/recovery/engine/settings.py has their types.
__vault_recovery_options: "{{ lookup('custodes.security_dr._recovery_options') | combine(__vault_recovery_run, __vault_recovery_typed) }}"
__vault_recovery_typed: >-
  {{ {
    'typed_confirmation': __vault_recovery_confirmation.user_input | default(none),
    'typed_key_shares': __vault_recovery_prompt.user_input | default(none),
    'typed_login': __vault_recovery_login_prompt.user_input | default(none),
    'typed_lease_answer': __vault_recovery_lease_prompt.user_input | default(none),
    'typed_age_identity': __vault_recovery_age_prompt.user_input | default(none),
  } }}
__vault_recovery_run:
  replaces_node: "{{ __vault_recovery_replaces_node | default(false) }}"
  has_takeover_keys: "{{ __vault_takeover_keys is defined }}"
  takeover_result: "{{ __vault_takeover_result | default({}) }}"
  inventories: "{{ ansible_inventory_sources | default([]) }}"
  is_in_kit: "{{ 'vault_kit_url' in hostvars['localhost'] }}"
  typed: "{{ __vault_recovery_interview.answers | default({}) }}"
  versions:
    ansible: "{{ ansible_version.full }}"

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
  {{ ansible_play_batch | map('extract', hostvars) | map(attribute='__vault_recovery_performed.results', default=[]) | flatten
  + ansible_play_batch | map('extract', hostvars) | map(attribute='__vault_recovery_started.results', default=[]) | flatten }}

__vault_recovery_site_answers: >-
  {{ ansible_play_hosts_all | map('extract', hostvars) | map(attribute='__vault_recovery_site_answer', default={}) | selectattr('item', 'defined') | list }}

# The frequent requests of a failover have their own task files, because each include and each skipped task prolongs the outage.
__vault_recovery_failover_files:
  on_sites: on_sites
  on_hosts: failover_on_hosts
__vault_recovery_failover_file: "{{ __vault_recovery_failover_files[vault_recovery_result.request.task] | default('failover_request') }}"

# `vault` or `openbao`: vault_product in the inventory, or else the product that the nodes report.
__vault_recovery_product: "{{ vault_recovery_result.product | default('vault') }}"

# The unit that the host of an operation has reported, or else the usual one.
__vault_recovery_unit: "{{ item.settings.unit | default(__vault_recovery_product) }}"
