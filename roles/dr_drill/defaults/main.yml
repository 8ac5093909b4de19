---
# meta/argument_specs.yml describes these variables. `make format` copies the values that module_utils/drill/settings.py declares.
dr_drill_parts: [vault, logs, certificates, alerting, host_detection, monitoring]
dr_drill_plan: {}
dr_drill_mode: "{{ __dr_drill_mode_default }}"
dr_drill_operator: ""
dr_drill_reason: ""
dr_drill_approver: ""
dr_drill_participants: []
dr_drill_environment: ""
dr_drill_confirm: ""
dr_drill_window: {}
dr_drill_records: "{{ 'dr-drills' | custodes.security_dr.controller_path }}"
dr_drill_stop_on_failure: false
dr_drill_rollback_after: 600
dr_drill_fault_wait: 60
dr_drill_finding_owner: ""
dr_drill_finding_days: 30
dr_drill_closed_findings: []
dr_drill_metrics_file: ""
dr_drill_hooks: {}
dr_drill_heartbeats: {}
dr_drill_signature: {}
dr_drill_reports: true

dr_drill_alertmanagers: []
dr_drill_alertmanager_options: {}
# The default is {severity: critical}. As a template, it lets {} work with hash_behaviour=merge.
dr_drill_abort_labels: "{{ __dr_drill_abort_labels_default }}"
dr_drill_abort_ignore: [Watchdog, DR_DRILL_TEST]
dr_drill_abort_unreachable_after: 30
dr_drill_alert_resolve_wait: 180
dr_drill_receiver: {}

dr_drill_vault_hosts: "{{ groups['vault_dr'] | default([]) }}"
dr_drill_vault_unreachable: []
dr_drill_vault_objective: 300
dr_drill_vault_data_path: /opt/{{ hostvars[dr_drill_vault_hosts | first | default('localhost')].vault_product | default('vault') | lower }}/data

dr_drill_logs_fault: {}
dr_drill_logs_hosts: []
dr_drill_logs_marker_file: ""
dr_drill_logs_primary: {}
dr_drill_logs_secondary: {}
dr_drill_logs_objective: 30
dr_drill_logs_outage: 75
dr_drill_logs_backlog_wait: 120

dr_drill_certificates_fault: {}
dr_drill_certificates_endpoints: []
dr_drill_certificates_ca_cert: ""
dr_drill_certificates_renew: {}
dr_drill_certificates_objective: 120
dr_drill_certificates_backdate: 900

# The default is {severity: critical}. As a template, it lets {} work with hash_behaviour=merge.
dr_drill_alerting_labels: "{{ __dr_drill_alerting_labels_default }}"
dr_drill_alerting_acknowledged: false
dr_drill_alerting_acknowledge_wait: 900
dr_drill_alerting_objective: 120

dr_drill_host_detection_host: ""
dr_drill_host_detection_fault: {}
dr_drill_host_detection_command: [systemctl, start, custodes-detection.service]
dr_drill_host_detection_directory: /var/tmp
dr_drill_host_detection_receiver: "{{ dr_drill_receiver }}"
dr_drill_host_detection_objective: 120

dr_drill_monitoring_fault: {}
dr_drill_monitoring_labels: "{{ __dr_drill_monitoring_labels_default }}"
dr_drill_monitoring_objective: 120

dr_drill_failover_objective: 300

dr_drill_schedule_on_calendar: Mon *-*-* 06:00
dr_drill_schedule_user: root
dr_drill_schedule_command: []
