---
# Drill parts to run. Unless you set this list, only the configured parts run.
# --tags and --skip-tags reduce this list further. The optional part failover moves production to the second site and back.
dr_drill_parts: [vault, logs, certificates, alerting, host_detection, monitoring]
# The parts that a rehearsal has found. Load them with -e @drill.yml. Each variable below wins over the plan.
dr_drill_plan: {}
# The mode "rehearsal" stops nothing and only checks that a drill is possible. The mode "drill" stops services and measures the recovery.
# The default is rehearsal, except for dr-drill.yml of a recovery kit.
dr_drill_mode: "{{ __dr_drill_mode_default }}"
dr_drill_operator: ""
dr_drill_reason: ""
dr_drill_approver: ""
dr_drill_participants: []
# Name of the environment, such as production. To confirm a drill, repeat the name in dr_drill_confirm.
dr_drill_environment: ""
dr_drill_confirm: ""
# Maintenance window, such as {begin: "2026-11-27T20:00Z", end: "2026-11-27T22:00Z"}. A drill does not start outside this window.
dr_drill_window: {}
# Directory on the controller that stores the drill records. Each drill has one record.
dr_drill_records: "{{ 'dr-drills' | custodes.security_dr.controller_path }}"
# Whether the drill aborts if one of its parts fails.
dr_drill_stop_on_failure: false
# Seconds until the rollback timer on the host rolls a fault back.
dr_drill_rollback_after: 600
# Maximum number of seconds to wait for a fault to take effect, or for the service to recover.
dr_drill_fault_wait: 60
# Owner of new findings (default: the operator), and number of days until they are due.
dr_drill_finding_owner: ""
dr_drill_finding_days: 30
# Findings of previous drills to close: [{id: F-20261127T221500Z-1, by: bob, text: "…"}]
dr_drill_closed_findings: []
# Path on the controller to the metrics file for the node_exporter textfile collector.
dr_drill_metrics_file: ""
# Webhook requests to send when a drill starts and ends: {start: {url: …, body: …}, end: {…}}. See docs/guides/drills.md.
dr_drill_hooks: {}
# Heartbeats to ping at the end, one for each mode: {rehearsal: {url: …}, drill: {url: …}}. See docs/guides/monitoring.md.
dr_drill_heartbeats: {}
# Key that signs the records: {method: ssh, key: …} or {method: vault_transit, key: …}. See docs/guides/drills.md#records.
dr_drill_signature: {}
dr_drill_reports: true

# If a real alert is firing at one of these Alertmanager instances, the drill rolls its fault back and aborts.
dr_drill_alertmanagers: []
dr_drill_alertmanager_options: {}
# The default is {severity: critical}. As a template, it lets {} work with hash_behaviour=merge.
dr_drill_abort_labels: "{{ __dr_drill_abort_labels_default }}"
dr_drill_abort_ignore: [Watchdog, DR_DRILL_TEST]
# Seconds without a response from any Alertmanager until the drill rolls its fault back and aborts.
dr_drill_abort_unreachable_after: 30
# Seconds to wait before the next drill part until the drill's own alerts resolve.
dr_drill_alert_resolve_wait: 180
# Options for the alert_receiver_info module, which checks that an alert arrived.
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

# Schedule, user and command for the rehearsal that schedule_dr_drill.yml sets up on the controller. The command is a list of arguments.
dr_drill_schedule_on_calendar: Mon *-*-* 06:00
dr_drill_schedule_user: root
dr_drill_schedule_command: []
