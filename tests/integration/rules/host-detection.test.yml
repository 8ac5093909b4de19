# Tests for promtool: each alert fires with the expected annotations, and not too early.
rule_files: [../../../roles/host_detection/files/host-detection.rules.yml]
evaluation_interval: 1m

tests:
  - name: No alert fires without a fault, for hours
    interval: 1m
    input_series:
      - {series: 'up{job="node", instance="app-1"}', values: 1x300}
      - {series: 'host_detection_last_run_timestamp_seconds{job="node", instance="app-1"}', values: 0+60x300}
      - {series: 'host_detection_last_run_success{job="node", instance="app-1"}', values: 1x300}
      - {series: 'host_detection_findings{job="node", instance="app-1", severity="critical", rule=""}', values: 0x300}
      - {series: 'host_detection_findings{job="node", instance="app-1", severity="high", rule=""}', values: 0x300}
      - {series: 'host_detection_findings{job="node", instance="app-1", severity="low", rule="listener.unexpected_loopback"}', values: 3x300}
      - {series: 'host_detection_blind_spots{job="node", instance="app-1"}', values: 0x300}
      - {series: 'host_detection_delivery_waiting{job="node", instance="app-1"}', values: 0x60 7x10 0x230}
      - {series: 'host_detection_delivery_rejected{job="node", instance="app-1"}', values: 0x300}
      - {series: 'host_detection_delivery_dropped{job="node", instance="app-1"}', values: 0x300}
      - {series: 'host_detection_baseline_timestamp_seconds{job="node", instance="app-1"}', values: 0x300}
    alert_rule_test:
      - {eval_time: 70m, alertname: HostDetectionSilent}
      - {eval_time: 5h, alertname: HostDetectionSilent}
      - {eval_time: 70m, alertname: HostDetectionMissing}
      - {eval_time: 5h, alertname: HostDetectionMissing}
      - {eval_time: 70m, alertname: HostDetectionFailed}
      - {eval_time: 5h, alertname: HostDetectionFailed}
      - {eval_time: 70m, alertname: HostDetectionFinding}
      - {eval_time: 5h, alertname: HostDetectionFinding}
      - {eval_time: 70m, alertname: HostDetectionBlind}
      - {eval_time: 5h, alertname: HostDetectionBlind}
      - {eval_time: 70m, alertname: HostDetectionUndelivered}
      - {eval_time: 5h, alertname: HostDetectionUndelivered}
      - {eval_time: 70m, alertname: HostDetectionRebaselined}
      - {eval_time: 5h, alertname: HostDetectionRebaselined}

  - name: The timer was stopped
    interval: 1m
    input_series:
      - {series: 'host_detection_last_run_timestamp_seconds{job="node", instance="app-1"}', values: 0+60x60 3600x60}
      - {series: 'up{job="node", instance="app-1"}', values: 1x120}
    alert_rule_test:
      - {eval_time: 75m, alertname: HostDetectionSilent}
      - eval_time: 76m
        alertname: HostDetectionSilent
        exp_alerts:
          - exp_labels: {severity: critical, instance: app-1, job: node}
            exp_annotations:
              summary: Host detection on app-1 has stopped.
              description: >-
                The last scan ran 16m 0s ago, but a scan should run every five minutes. An intruder may have stopped
                the timer.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-failed.md
      - {eval_time: 90m, alertname: HostDetectionMissing}

  - name: The metrics file was removed; a host that is down fires another alert
    interval: 1m
    input_series:
      - {series: 'host_detection_last_run_timestamp_seconds{job="node", instance="app-1"}', values: 0+60x60 stale}
      - {series: 'up{job="node", instance="app-1"}', values: 1x120}
      - {series: 'up{job="node", instance="app-2"}', values: 0x120}
      - {series: 'up{job="prometheus", instance="mon-1"}', values: 1x120}
    alert_rule_test:
      - {eval_time: 70m, alertname: HostDetectionMissing}
      - eval_time: 80m
        alertname: HostDetectionMissing
        exp_alerts:
          - exp_labels: {severity: critical, instance: app-1, job: node}
            exp_annotations:
              summary: Host detection on app-1 exposes no metrics.
              description: >-
                node_exporter is up but exposes no host detection metrics. Either host detection was never installed,
                its metrics file was removed, or node_exporter does not read the metrics directory.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-failed.md
      - {eval_time: 80m, alertname: HostDetectionSilent}

  - name: Every run fails; a single failed run does not fire, and neither does a cause that has paged
    interval: 1m
    input_series:
      - {series: 'host_detection_last_run_success{job="node", instance="app-1"}', values: 1x10 0x5 1x10 0x30}
      - {series: 'host_detection_findings_paged{job="node", instance="app-1", severity="high", rule="schedule.cron"}', values: 1x60}
      - {series: 'host_detection_last_run_success{job="node", instance="app-2"}', values: 0x60}
      - {series: 'host_detection_findings_paged{job="node", instance="app-2", severity="high", rule="state.unwritable"}', values: 1x60}
      - {series: 'host_detection_last_run_success{job="node", instance="app-3"}', values: 0x60}
      - {series: 'host_detection_findings_paged{job="node", instance="app-3", severity="high", rule="config.invalid"}', values: 1x60}
    alert_rule_test:
      - {eval_time: 20m, alertname: HostDetectionFailed}
      - {eval_time: 30m, alertname: HostDetectionFailed}
      - eval_time: 40m
        alertname: HostDetectionFailed
        exp_alerts:
          - exp_labels: {severity: critical, instance: app-1, job: node}
            exp_annotations:
              summary: Host detection on app-1 is failing.
              description: >-
                Scans start but fail. For the reason, see the journal of custodes-detection.service on app-1.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-failed.md

  - name: Findings of two rules; lower severities do not fire, and neither does a finding that has paged
    interval: 1m
    input_series:
      - {series: 'host_detection_findings{job="node", instance="app-1", severity="critical", rule="process.miner_name"}', values: _x5 2x20}
      - {series: 'host_detection_findings{job="node", instance="app-1", severity="critical", rule=""}', values: 0x25}
      - {series: 'host_detection_findings{job="node", instance="app-1", severity="high", rule="schedule.cron"}', values: _x5 1x20}
      - {series: 'host_detection_findings{job="node", instance="app-1", severity="medium", rule="persistence.unit"}', values: 4x25}
      - {series: 'host_detection_findings{job="node", instance="app-2", severity="high", rule="schedule.cron"}', values: _x5 2x20}
      - {series: 'host_detection_findings_paged{job="node", instance="app-2", severity="high", rule="schedule.cron"}', values: _x5 2x20}
      - {series: 'host_detection_findings{job="node", instance="app-2", severity="critical", rule="process.miner_name"}', values: _x5 1x20}
      - {series: 'host_detection_findings_paged{job="node", instance="app-2", severity="critical", rule="process.miner_name"}', values: _x5 1x20}
    alert_rule_test:
      - {eval_time: 4m, alertname: HostDetectionFinding}
      - eval_time: 7m
        alertname: HostDetectionFinding
        exp_alerts:
          - exp_labels: {severity: critical, instance: app-1, rule: process.miner_name}
            exp_annotations:
              summary: "app-1: process.miner_name, 2 critical."
              description: >-
                Host detection has found signs of an intruder. For details, run "custodes detect --last" on app-1.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-finding.md
          - exp_labels: {severity: warning, instance: app-1, rule: schedule.cron}
            exp_annotations:
              summary: "app-1: schedule.cron, 1 high."
              description: >-
                Host detection has found a change that an administrator or an intruder may have made. For details,
                run "custodes detect --last" on app-1.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-finding.md

  - name: The detection cannot read its sources
    interval: 1m
    input_series:
      - {series: 'host_detection_blind_spots{job="node", instance="app-1"}', values: 0x10 2x30}
    alert_rule_test:
      - {eval_time: 20m, alertname: HostDetectionBlind}
      - eval_time: 30m
        alertname: HostDetectionBlind
        exp_alerts:
          - exp_labels: {severity: warning, instance: app-1, job: node}
            exp_annotations:
              summary: Host detection on app-1 cannot scan everything.
              description: >-
                The scan cannot read 2 location(s), where an intruder could hide something. To list them, run
                "custodes detect --last" on app-1.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-failed.md

  - name: No webhook accepts the pending alerts
    interval: 1m
    input_series:
      - {series: 'host_detection_delivery_waiting{job="node", instance="app-1"}', values: 0x10 3x60}
    alert_rule_test:
      - {eval_time: 35m, alertname: HostDetectionUndelivered}
      - eval_time: 45m
        alertname: HostDetectionUndelivered
        exp_alerts:
          - exp_labels: {severity: warning, instance: app-1, job: node}
            exp_annotations:
              summary: Webhooks do not accept the findings of app-1.
              description: >-
                3 finding(s) were refused, dropped, or queued for at least 30 minutes. All findings are in
                /var/log/security/alerts.log on app-1.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-failed.md

  - name: One webhook rejects alerts
    interval: 1m
    input_series:
      - {series: 'host_detection_delivery_waiting{job="node", instance="app-1"}', values: 0x60}
      - {series: 'host_detection_delivery_rejected{job="node", instance="app-1"}', values: 0x10 1x10}
      - {series: 'host_detection_delivery_dropped{job="node", instance="app-1"}', values: 0x20}
    alert_rule_test:
      - {eval_time: 10m, alertname: HostDetectionUndelivered}
      - eval_time: 15m
        alertname: HostDetectionUndelivered
        exp_alerts:
          - exp_labels: {severity: warning, instance: app-1, job: node}
            exp_annotations:
              summary: Webhooks do not accept the findings of app-1.
              description: >-
                1 finding(s) were refused, dropped, or queued for at least 30 minutes. All findings are in
                /var/log/security/alerts.log on app-1.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-failed.md

  - name: An operator has written a new baseline
    interval: 1m
    input_series:
      - {series: 'host_detection_baseline_timestamp_seconds{job="node", instance="app-1"}', values: 1000x60 4600x120}
    alert_rule_test:
      - {eval_time: 55m, alertname: HostDetectionRebaselined}
      - eval_time: 65m
        alertname: HostDetectionRebaselined
        exp_alerts:
          - exp_labels: {severity: warning, instance: app-1, job: node}
            exp_annotations:
              summary: The baseline of host detection on app-1 was replaced.
              description: >-
                Everything that was on the host when the baseline was replaced now counts as legitimate. If no
                administrator replaced the baseline, assume that an intruder did.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-finding.md
      - {eval_time: 125m, alertname: HostDetectionRebaselined}

  - name: 'HostDetectionMissing: a host with the same address in another cluster does not hide the missing metrics'
    interval: 1m
    input_series:
      - {series: 'up{job="node", cluster="b", instance="h"}', values: 1x16}
      - {series: 'host_detection_last_run_timestamp_seconds{job="node", cluster="a", instance="h"}', values: 0+60x16}
    alert_rule_test:
      - eval_time: 16m
        alertname: HostDetectionMissing
        exp_alerts:
          - exp_labels: {severity: critical, job: node, cluster: b, instance: h}
            exp_annotations:
              description: node_exporter is up but exposes no host detection metrics. Either host detection was never installed, its metrics file was
                removed, or node_exporter does not read the metrics directory.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-failed.md
              summary: Host detection on h exposes no metrics.

  - name: An old metrics file after a boot
    interval: 10s
    input_series:
      - {series: 'host_detection_last_run_timestamp_seconds{instance="booted"}', values: '-9000x20'}
      - {series: 'host_detection_last_run_timestamp_seconds{instance="running"}', values: '-9000x20'}
      - {series: 'node_boot_time_seconds{instance="booted"}', values: '-30x20'}
      - {series: 'node_boot_time_seconds{instance="running"}', values: '-90000x20'}
    promql_expr_test:
      - eval_time: 3m
        expr: group by (instance) (count_over_time(ALERTS{alertname="HostDetectionSilent", alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{instance="running"}', value: 1}
