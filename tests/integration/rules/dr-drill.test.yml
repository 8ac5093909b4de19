# Tests for promtool: each alert fires with the expected annotations, and not too early.
rule_files: [../../../roles/dr_drill/files/dr-drill.rules.yml]
evaluation_interval: 1h

tests:
  - name: 'DrillOverdue: fires on day 100 for the part that did not pass again'
    interval: 1h
    input_series:
      - {series: 'custodes_drill_last_passed_timestamp_seconds{instance="control-1",part="vault"}', values: 0x2500}
      - {series: 'custodes_drill_last_passed_timestamp_seconds{instance="control-1",part="logs"}', values: 7200x2500}
      - {series: 'custodes_drill_last_run_timestamp_seconds{instance="control-1"}', values: 0x2500}
      - {series: 'custodes_drill_open_findings{instance="control-1"}', values: 0x2500}
    alert_rule_test:
      - {eval_time: 2400h, alertname: DrillOverdue}
      - {eval_time: 2400h, alertname: DrillFindingsOpen}
      - eval_time: 2401h
        alertname: DrillOverdue
        exp_alerts:
          - exp_labels: {severity: warning, part: vault}
            exp_annotations:
              summary: The part vault of the disaster recovery drill last passed 100d 1h 0m 0s ago.
              description: >-
                Each drill part should pass every quarter. Until it passes, there is no recent proof that this recovery procedure works.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/drill-overdue.md

  - name: 'DrillOverdue: counts drills from another controller'
    interval: 1h
    input_series:
      - {series: 'custodes_drill_last_passed_timestamp_seconds{instance="control-1",part="vault"}', values: 0x2500}
      - {series: 'custodes_drill_last_passed_timestamp_seconds{instance="control-2",part="vault"}', values: 0x2000 7200000x500}
    alert_rule_test:
      - {eval_time: 2450h, alertname: DrillOverdue}

  - name: 'DrillFindingsOpen: fires for findings that are open for two months'
    interval: 1h
    input_series:
      - {series: custodes_drill_last_run_timestamp_seconds, values: 0x2500}
      - {series: custodes_drill_open_findings, values: 2x2500}
    alert_rule_test:
      - {eval_time: 1440h, alertname: DrillFindingsOpen}
      - eval_time: 1441h
        alertname: DrillFindingsOpen
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: 2 findings of the last drill are still open.
              description: Resolve the findings, and close them in the next drill with dr_drill_closed_findings.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/drill-overdue.md
