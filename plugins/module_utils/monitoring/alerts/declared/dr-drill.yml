---
# Alerts on the drill metrics. The node_exporter textfile collector reads these metrics from dr_drill_metrics_file.
name: dr-drill
rules:
  # The metric is 0 for a drill part that has never passed. A quarter has up to 92 days.
  - alert: DrillOverdue
    expr: time() - max by (cluster, part) (custodes_drill_last_passed_timestamp_seconds) > $threshold
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: >-
        {{ if not $labels.part }}No disaster recovery drill has ever run.{{ else if gt $value 1e9 }}The part
        {{ $labels.part }} of the disaster recovery drill has never passed.{{ else }}The part {{ $labels.part }} of the
        disaster recovery drill last passed {{ $value | humanizeDuration }} ago.{{ end }}
      description: >-
        Each drill part should pass every quarter. Until it passes, there is no recent proof that this recovery procedure works.
    threshold: {type: duration, default: 100d, meaning: age}
    per: [part]
    needs: a first pass of each part of the drill
    unmet_if: custodes_drill_last_passed_timestamp_seconds == 0

  - alert: DrillFindingsOpen
    runbook: drill-overdue
    expr: max by (cluster) (custodes_drill_open_findings) > 0 and time() - max by (cluster) (custodes_drill_last_run_timestamp_seconds) > $threshold
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $value }} findings of the last drill are still open."
      description: >-
        Resolve the findings, and close them in the next drill with dr_drill_closed_findings.
    threshold: {type: duration, default: 60d, meaning: age}
