---
__dr_drill_directory: "{{ dr_drill_records | custodes.security_dr.controller_path | normpath }}"
__dr_drill_scope: "{{ __dr_drill_checked.scope }}"
__dr_drill_mode_default: "{{ 'drill' if __kit_entry_point is defined else 'rehearsal' }}"
__dr_drill_abort_reason: "{{ __dr_drill_part_finish.abort_reason | default('') }}"
__dr_drill_marker: "drill-{{ __dr_drill_start_result.drill.id }}"
__dr_drill_ambient_ca_cert: "{{ lookup('custodes.security_dr._call', 'inputs.logins.vault_default', 'ca_cert') }}"
__dr_drill_vault_ca_cert: "{{ vault_recovery_ca_cert | default(__dr_drill_ambient_ca_cert, true) | custodes.security_dr.controller_path }}"
__dr_drill_sites: "{{ groups['vault'] | default([]) + groups['vault_site_b'] | default([]) }}"

__dr_drill_step_arguments:
  part: "{{ dr_drill_part }}"
  step: "{{ __dr_drill_step }}"

__dr_drill_monitoring_labels_default: {alertname: PrometheusDown}
__dr_drill_abort_labels_default: {severity: critical}
__dr_drill_alerting_labels_default: {severity: critical}
