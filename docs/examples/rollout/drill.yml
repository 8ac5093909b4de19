---
dr_drill_environment: production
dr_drill_records: "{{ lookup('env', 'HOME') }}/dr-drills"
dr_drill_parts: [vault, logs, alerting, monitoring]
dr_drill_alertmanagers: ["http://mon-1:9093", "http://mon-2:9093"]
dr_drill_receiver: {type: webhook, url: "https://pager.example.com/arrived"}   # lists the received alerts
dr_drill_vault_unreachable: [{host: vault-1.example.com, port: 8200}]          # required; add your databases
dr_drill_logs_fault: {host: app-1, systemd_unit: loki.service}
dr_drill_logs_hosts: [app-2, vault-1]
dr_drill_logs_primary: "{{ log_pipeline_backends[0] }}"
dr_drill_logs_secondary: "{{ log_pipeline_backends[1] }}"
dr_drill_monitoring_fault: {host: mon-1, systemd_unit: prometheus.service}
