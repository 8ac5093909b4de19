---
# Alerts for host detection that runs every five minutes. The metrics come through node_exporter's textfile collector.
# Add your own alert on up{job="node"} == 0: these alerts do not cover a host or node_exporter that is down.
groups:
  - name: host-detection
    rules:
      - alert: HostDetectionSilent
        expr: time() - host_detection_last_run_timestamp_seconds > 15 * 60
        labels:
          severity: critical
        annotations:
          summary: Host detection on {{ $labels.instance }} has stopped.
          description: >-
            Its last run was {{ $value | humanizeDuration }} ago; it should run every five minutes. An intruder may have
            stopped the timer.
          runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-silent.md

      # A host without metrics has no series that could be too old, and absent() does not return the host's label.
      # This rule therefore expects the metrics on every host with node_exporter. Set your job's name, and exclude
      # hosts without host detection.
      - alert: HostDetectionMissing
        expr: up{job="node"} == 1 unless on (instance) host_detection_last_run_timestamp_seconds
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: Host detection on {{ $labels.instance }} exposes no metrics.
          description: >-
            node_exporter answers but exposes no metrics of host detection. Host detection was never installed, its
            metrics file was removed, or node_exporter does not read that directory.
          runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-missing.md

      - alert: HostDetectionFailed
        expr: host_detection_last_run_success == 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: Host detection on {{ $labels.instance }} fails.
          description: >-
            Its runs start but fail. The journal of custodes-detection.service on {{ $labels.instance }} has the reason.
          runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-failed.md

      - alert: HostDetectionFinding
        expr: sum by (instance, rule) (host_detection_findings{severity="critical"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.rule }}, {{ $value }} critical."
          description: >-
            Host detection has found signs of an intruder. For details run "custodes detect --last" on
            {{ $labels.instance }}.
          runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-finding.md

      - alert: HostDetectionFinding
        expr: sum by (instance, rule) (host_detection_findings{severity="high"}) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.rule }}, {{ $value }} high."
          description: >-
            Host detection has found a change that an administrator or an intruder may have made. For details run
            "custodes detect --last" on {{ $labels.instance }}.
          runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-finding.md

      - alert: HostDetectionBlindSpots
        expr: host_detection_blind_spots > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Host detection on {{ $labels.instance }} cannot scan everything.
          description: >-
            Places that the scan cannot read: {{ $value }}. An intruder may hide something there. To list them run
            "custodes detect --last" on {{ $labels.instance }}.
          runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-blind-spots.md

      - alert: HostDetectionUndelivered
        expr: >-
          min_over_time(host_detection_delivery_waiting[30m]) > 0
          or host_detection_delivery_rejected > 0
          or host_detection_delivery_dropped > 0
        labels:
          severity: warning
        annotations:
          summary: Webhooks do not accept the findings of {{ $labels.instance }}.
          description: >-
            Findings that were queued for half an hour, refused or dropped: {{ $value }}. All findings are in
            /var/log/security/alerts.log on {{ $labels.instance }}.
          runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-undelivered.md

      - alert: HostDetectionRebaselined
        expr: changes(host_detection_baseline_timestamp_seconds[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: The baseline of host detection on {{ $labels.instance }} was replaced.
          description: >-
            Host detection now treats everything that was on the host at that moment as legitimate. If no administrator
            replaced the baseline, treat it as the act of an intruder.
          runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/host-detection-rebaselined.md
