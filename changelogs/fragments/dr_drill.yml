---
major_changes:
  - >-
    dr_drill playbook and role - run the quarterly disaster recovery drill. It measures the recovery of Vault, logs, certificates, alerting,
    host detection and monitoring against their objectives, and rolls back all injected faults automatically.
minor_changes:
  - >-
    schedule_dr_drill playbook - runs a weekly rehearsal from a systemd timer. A rehearsal does not stop any services.
  - >-
    drill_record, drill_signature, drill_report modules, verify_drill_records playbook - keep signed, tamper-evident records of drills, verify
    them, and write a report for auditors.
  - >-
    alertmanager_alert, alertmanager_alert_info, alert_receiver_info modules - send a test alert, and verify that it arrives at PagerDuty,
    Opsgenie, Jira Service Management or a webhook.
