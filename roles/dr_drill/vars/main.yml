---
__dr_drill_directory: "{{ dr_drill_records | custodes.security_dr.controller_path | normpath }}"
__dr_drill_scope: "{{ __dr_drill_checked.scope }}"
__dr_drill_abort_reason: "{{ __dr_drill_part_finish.abort_reason | default('') }}"
__dr_drill_marker: "drill-{{ __dr_drill_start_result.drill.id }}"
# The fields of Settings in plugins/module_utils/drill/settings.py.
__dr_drill_settings:
  parts: "{{ dr_drill_parts | custodes.security_dr.drill_part_names }}"
  tags: "{{ ansible_run_tags | custodes.security_dr.drill_part_names }}"
  skip_tags: "{{ ansible_skip_tags | custodes.security_dr.drill_part_names }}"
  mode: "{{ dr_drill_mode }}"
  operator: "{{ dr_drill_operator | default('', true) | string }}"
  environment: "{{ dr_drill_environment }}"
  confirm: "{{ dr_drill_confirm }}"
  window: "{{ dr_drill_window }}"
  records: "{{ __dr_drill_directory }}"
  heartbeats: "{{ dr_drill_heartbeats }}"
  rollback_after: "{{ dr_drill_rollback_after | int }}"
  fault_wait: "{{ dr_drill_fault_wait | int }}"
  alertmanagers: "{{ dr_drill_alertmanagers }}"
  alertmanager_options: "{{ dr_drill_alertmanager_options }}"
  alertmanager_ca_cert: "{{ dr_drill_alertmanager_options.ca_cert | default('') | custodes.security_dr.controller_path }}"
  abort_labels: "{{ dr_drill_abort_labels }}"
  abort_ignore: "{{ dr_drill_abort_ignore }}"
  abort_unreachable_after: "{{ dr_drill_abort_unreachable_after | int }}"
  alert_resolve_wait: "{{ dr_drill_alert_resolve_wait | int }}"
  receiver: "{{ dr_drill_receiver }}"
  vault_hosts: "{{ dr_drill_vault_hosts }}"
  vault_unreachable: "{{ dr_drill_vault_unreachable }}"
  vault_objective: "{{ dr_drill_vault_objective | int }}"
  vault_recovery_canaries: "{{ vault_recovery_canaries | default([]) }}"
  vault_recovery_snapshot: "{{ vault_recovery_snapshot | default('') }}"
  logs_fault: "{{ dr_drill_logs_fault }}"
  logs_hosts: "{{ dr_drill_logs_hosts }}"
  logs_primary: "{{ dr_drill_logs_primary }}"
  logs_secondary: "{{ dr_drill_logs_secondary }}"
  logs_objective: "{{ dr_drill_logs_objective | int }}"
  logs_backlog_wait: "{{ dr_drill_logs_backlog_wait | int }}"
  certificates_fault: "{{ dr_drill_certificates_fault }}"
  certificates_endpoints: "{{ dr_drill_certificates_endpoints }}"
  certificates_ca_cert: "{{ dr_drill_certificates_ca_cert | custodes.security_dr.controller_path }}"
  certificates_renew: "{{ dr_drill_certificates_renew }}"
  certificates_objective: "{{ dr_drill_certificates_objective | int }}"
  certificates_backdate: "{{ dr_drill_certificates_backdate | int }}"
  alerting_labels: "{{ dr_drill_alerting_labels }}"
  alerting_acknowledged: "{{ dr_drill_alerting_acknowledged | bool }}"
  alerting_acknowledge_wait: "{{ dr_drill_alerting_acknowledge_wait | int }}"
  alerting_objective: "{{ dr_drill_alerting_objective | int }}"
  host_detection_host: "{{ dr_drill_host_detection_host }}"
  host_detection_fault: "{{ dr_drill_host_detection_fault }}"
  host_detection_command: "{{ dr_drill_host_detection_command }}"
  host_detection_receiver: "{{ dr_drill_host_detection_receiver }}"
  host_detection_objective: "{{ dr_drill_host_detection_objective | int }}"
  monitoring_fault: "{{ dr_drill_monitoring_fault }}"
  monitoring_labels: "{{ dr_drill_monitoring_labels }}"
  monitoring_objective: "{{ dr_drill_monitoring_objective | int }}"
  production_hosts: "{{ groups['vault'] | default([]) }}"
__dr_drill_rehearsal: "{{ dr_drill_mode == 'rehearsal' }}"
# This state file exists while the DR cluster may contain production secrets.
__dr_drill_state_file: "{{ __dr_drill_directory }}/dr-cluster.restored"
__dr_drill_saved_state: "{{ __dr_drill_state_file | custodes.security_dr.drill_cluster_state(__dr_drill_initial_state) }}"
__dr_drill_initial_state:
  schema_version: 1
  hosts: "{{ dr_drill_vault_hosts | join(' ') }}"
  cluster_id: ""
  recovery: "recovery-{{ __dr_drill_start_result.drill.id }}"
__dr_drill_snapshot: "{{ __vault_recovery_found if __vault_recovery_fetched is skipped else __vault_recovery_fetched }}"
__dr_drill_restored_ids: "{{ [__dr_drill_saved_state.cluster_id, (__vault_recovery_restored | default({})).cluster_id | default('')] | select | list }}"
# Nodes that report another cluster than the restored copy. They belong to the temporary cluster only if all of them accept its root token.
__dr_drill_other_nodes: >-
  {{ __dr_drill_nonempty_nodes | selectattr('cluster_id', 'defined') | selectattr('cluster_id')
  | rejectattr('cluster_id', 'in', __dr_drill_restored_ids) | map(attribute='item') | list }}
__dr_drill_token_checks: "{{ __dr_drill_temporary_cluster.results | default([]) }}"
# IDs of the clusters that the drill has created: the restored copy and the temporary cluster.
__dr_drill_drill_cluster_ids: >-
  {{ (__dr_drill_restored_ids + (__dr_drill_token_checks | map(attribute='cluster_id') | list
  if __dr_drill_token_checks | map(attribute='autopilot', default='') is all else [])) | select | unique | list }}
# A node may hold data unless it reports that it is not initialized.
__dr_drill_nonempty_nodes: "{{ __dr_drill_node_health.results | rejectattr('item', 'in', __dr_drill_empty_nodes) | list }}"
__dr_drill_empty_nodes: >-
  {{ __dr_drill_node_health.results | selectattr('initialized', 'defined') | selectattr('initialized', 'false') | map(attribute='item') | list }}
__dr_drill_reported_ids: "{{ __dr_drill_nonempty_nodes | map(attribute='cluster_id', default='') | select | unique | list }}"
# A sealed node reports no ID. Its data belongs to the drill only if this run initialized the cluster.
__dr_drill_owns_data: >-
  {{ __dr_drill_nonempty_nodes | length > 0 and __dr_drill_reported_ids | difference(__dr_drill_drill_cluster_ids) | length == 0
  and (__dr_drill_reported_ids | length > 0 or (__vault_recovery_initialized | default({})).changed | default(false)) }}
# Nodes that may still hold data after the cleanup.
__dr_drill_uncleaned_nodes: >-
  {{ __dr_drill_final_health.results | rejectattr('initialized', 'defined') + __dr_drill_final_health.results | selectattr('initialized', 'defined')
  | rejectattr('initialized', 'false') if __dr_drill_owns_data else __dr_drill_nonempty_nodes }}
__dr_drill_vault_nodes: "{{ dr_drill_vault_hosts | map('extract', hostvars) | map(attribute='vault_api_addr') | list }}"
__dr_drill_vault_addresses: "{{ groups['vault'] | default([]) | map('extract', hostvars) | map(attribute='vault_api_addr') | list }}"
# API and cluster port of every node of the production cluster.
__dr_drill_vault_production: "{{ __dr_drill_vault_addresses | custodes.security_dr.vault_ports }}"
