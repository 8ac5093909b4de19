---
__dr_drill_directory: "{{ dr_drill_records | custodes.security_dr.controller_path | normpath }}"
__dr_drill_scope: "{{ __dr_drill_checked.scope }}"
__dr_drill_mode_default: "{{ 'drill' if __kit_entry_point is defined else 'rehearsal' }}"
__dr_drill_abort_reason: "{{ __dr_drill_part_finish.abort_reason | default('') }}"
__dr_drill_marker: "drill-{{ __dr_drill_start_result.drill.id }}"
__dr_drill_ambient_ca_cert: "{{ lookup('custodes.security_dr._call', 'inputs.logins.vault_default', 'ca_cert') }}"
__dr_drill_vault_ca_cert: "{{ vault_recovery_ca_cert | default(__dr_drill_ambient_ca_cert, true) | custodes.security_dr.controller_path }}"
# The fields of Settings in plugins/module_utils/drill/settings.py. JSON turns a time without quotes into text.
__dr_drill_settings: >-
  {{ {
    'plan': dr_drill_plan,
    'estate': hostvars.localhost.__dr_drill_surveyed.estate | default({}),
    'parts': dr_drill_parts | unique,
    'tags': ansible_run_tags | list,
    'skip_tags': ansible_skip_tags | list,
    'mode': dr_drill_mode,
    'operator': dr_drill_operator | default('', true) | string,
    'environment': dr_drill_environment,
    'window': dr_drill_window | to_json | from_json,
    'records': __dr_drill_directory,
    'has_signature': dr_drill_signature | length > 0,
    'heartbeats': dr_drill_heartbeats,
    'rollback_after': dr_drill_rollback_after | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_rollback_after', whole=true),
    'fault_wait': dr_drill_fault_wait | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_fault_wait', whole=true),
    'alertmanagers': dr_drill_alertmanagers,
    'alertmanager_options': dr_drill_alertmanager_options,
    'alertmanager_ca_cert': dr_drill_alertmanager_options.ca_cert | default('') | custodes.security_dr.controller_path,
    'abort_labels': __dr_drill_abort_labels,
    'abort_ignore': dr_drill_abort_ignore,
    'abort_unreachable_after': dr_drill_abort_unreachable_after
    | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_abort_unreachable_after', whole=true),
    'alert_resolve_wait': dr_drill_alert_resolve_wait | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_alert_resolve_wait', whole=true),
    'receiver': dr_drill_receiver | custodes.security_dr._call('inputs.paths.operator_path'),
    'vault_hosts': dr_drill_vault_hosts,
    'vault_unreachable': dr_drill_vault_unreachable,
    'vault_objective': dr_drill_vault_objective | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_vault_objective', whole=true),
    'vault_connection': {
      'namespace': '',
      'ca_cert': __dr_drill_vault_ca_cert | default(none, true),
      'cert_auth_public_key': vault_recovery_auth.cert_auth_public_key | default(none) | custodes.security_dr._call('inputs.paths.operator_path'),
      'cert_auth_private_key': vault_recovery_auth.cert_auth_private_key | default(none) | custodes.security_dr._call('inputs.paths.operator_path'),
    },
    'vault_recovery_canaries': vault_recovery_canaries | default([]),
    'vault_recovery_snapshot': vault_recovery_snapshot | default('latest' if vault_store | default(none) else ''),
    'logs_fault': dr_drill_logs_fault,
    'logs_hosts': dr_drill_logs_hosts,
    'logs_primary': dr_drill_logs_primary | custodes.security_dr._call('inputs.paths.operator_path')
    or lookup('custodes.security_dr._call', 'logs.backends.find_search', 'primary', hosts=dr_drill_logs_hosts, plan=dr_drill_plan).value,
    'logs_secondary': dr_drill_logs_secondary | custodes.security_dr._call('inputs.paths.operator_path')
    or lookup('custodes.security_dr._call', 'logs.backends.find_search', 'secondary', hosts=dr_drill_logs_hosts, plan=dr_drill_plan).value,
    'logs_marker_file': dr_drill_logs_marker_file,
    'logs_objective': dr_drill_logs_objective | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_logs_objective', whole=true),
    'logs_outage': dr_drill_logs_outage | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_logs_outage', whole=true),
    'logs_backlog_wait': dr_drill_logs_backlog_wait | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_logs_backlog_wait', whole=true),
    'certificates_fault': dr_drill_certificates_fault,
    'certificates_endpoints': dr_drill_certificates_endpoints,
    'certificates_ca_cert': dr_drill_certificates_ca_cert | custodes.security_dr.controller_path,
    'certificates_renew': dr_drill_certificates_renew | custodes.security_dr._call('inputs.paths.operator_path'),
    'certificates_objective': dr_drill_certificates_objective
    | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_certificates_objective', whole=true),
    'certificates_backdate': dr_drill_certificates_backdate | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_certificates_backdate', whole=true),
    'alerting_labels': __dr_drill_alerting_labels,
    'alerting_acknowledged': dr_drill_alerting_acknowledged | bool,
    'alerting_acknowledge_wait': dr_drill_alerting_acknowledge_wait
    | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_alerting_acknowledge_wait', whole=true),
    'alerting_objective': dr_drill_alerting_objective | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_alerting_objective', whole=true),
    'host_detection_host': dr_drill_host_detection_host,
    'host_detection_fault': dr_drill_host_detection_fault,
    'host_detection_command': dr_drill_host_detection_command,
    'host_detection_directory': dr_drill_host_detection_directory,
    'host_detection_receiver': dr_drill_host_detection_receiver | custodes.security_dr._call('inputs.paths.operator_path'),
    'host_detection_objective': dr_drill_host_detection_objective
    | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_host_detection_objective', whole=true),
    'monitoring_fault': dr_drill_monitoring_fault,
    'monitoring_labels': dr_drill_monitoring_labels,
    'monitoring_objective': dr_drill_monitoring_objective | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_monitoring_objective', whole=true),
    'failover_objective': dr_drill_failover_objective | custodes.security_dr._call('inputs.texts.duration', 'dr_drill_failover_objective', whole=true),
    'failover_directory': vault_failover_directory | default('vault-failover') | custodes.security_dr.controller_path,
    'has_second_site': groups['vault_site_b'] | default([]) | length > 0,
    'production_hosts': groups['vault'] | default([]) + groups['vault_site_b'] | default([]),
  } }}

__dr_drill_step_arguments:
  settings: "{{ __dr_drill_settings }}"
  part: "{{ dr_drill_part }}"
  step: "{{ __dr_drill_step }}"

__dr_drill_monitoring_labels_default: {alertname: PrometheusDown}

__dr_drill_abort_labels_default: {severity: critical}
__dr_drill_abort_labels: >-
  {{ dr_drill_abort_labels
  | custodes.security_dr._call('inputs.texts.merged_default', __dr_drill_abort_labels_default, lookup('ansible.builtin.config', 'DEFAULT_HASH_BEHAVIOUR')) }}

__dr_drill_alerting_labels_default: {severity: critical}
__dr_drill_alerting_labels: >-
  {{ dr_drill_alerting_labels
  | custodes.security_dr._call('inputs.texts.merged_default', __dr_drill_alerting_labels_default, lookup('ansible.builtin.config', 'DEFAULT_HASH_BEHAVIOUR')) }}
