---
# These alerts expect host detection to run every five minutes. node_exporter's textfile collector exposes the metrics.
# They do not fire if a host or its node_exporter is down, so add your own alert on up{job="node"} == 0.
name: host-detection
rules:
  # After a boot, the metrics file is old until the first scan has ended.
  - alert: HostDetectionSilent
    runbook: host-detection-failed
    expr: time() - host_detection_last_run_timestamp_seconds > $threshold unless on (cluster, instance) time() - node_boot_time_seconds < 600
    keep_firing_for: 1m
    labels: {severity: critical}
    annotations:
      summary: Host detection on {{ $labels.instance }} has stopped.
      description: >-
        The last scan ran {{ $value | humanizeDuration }} ago, but a scan should run every five minutes. An intruder
        may have stopped the timer.
    threshold: {type: duration, default: 15m, meaning: age}

  # HostDetectionSilent cannot fire for a host that has no metrics, and absent() does not return the host's label.
  # This rule therefore expects the metrics on every host that runs node_exporter.
  - alert: HostDetectionMissing
    runbook: host-detection-failed
    expr: up{job="node"} == 1 unless on (cluster, instance) host_detection_last_run_timestamp_seconds
    for: 15m
    keep_firing_for: 1m
    labels: {severity: critical}
    annotations:
      summary: Host detection on {{ $labels.instance }} exposes no metrics.
      description: >-
        node_exporter is up but exposes no host detection metrics. Either host detection was never installed, its
        metrics file was removed, or node_exporter does not read the metrics directory.
    needs: host detection on each host with node_exporter

  # A finding that the host has sent to a pager has its incident already. These two findings make each run fail.
  - alert: HostDetectionFailed
    expr: >-
      host_detection_last_run_success == 0
      unless on (cluster, instance) host_detection_findings_paged{rule=~"state.unwritable|config.invalid"}
    for: 10m
    keep_firing_for: 1m
    labels: {severity: critical}
    annotations:
      summary: Host detection on {{ $labels.instance }} is failing.
      description: >-
        Scans start but fail. For the reason, see the journal of custodes-detection.service on
        {{ $labels.instance }}.

  - alert: HostDetectionFinding
    expr: >-
      sum by (cluster, instance, rule)
      (host_detection_findings{severity="critical"} unless host_detection_findings == host_detection_findings_paged) > 0
    keep_firing_for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }}: {{ $labels.rule }}, {{ $value }} critical."
      description: >-
        Host detection has found signs of an intruder. For details, run "custodes detect --last" on
        {{ $labels.instance }}.
    per: [rule]

  - alert: HostDetectionFinding
    expr: >-
      sum by (cluster, instance, rule)
      (host_detection_findings{severity="high"} unless host_detection_findings == host_detection_findings_paged) > 0
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: {{ $labels.rule }}, {{ $value }} high."
      description: >-
        Host detection has found a change that an administrator or an intruder may have made. For details, run
        "custodes detect --last" on {{ $labels.instance }}.
    per: [rule]

  # An agent exports one or both names of the metric.
  - alert: HostDetectionBlind
    runbook: host-detection-failed
    expr: host_detection_blind_spots > $threshold
    for: 15m
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: Host detection on {{ $labels.instance }} cannot scan everything.
      description: >-
        The scan cannot read {{ $value }} location(s), where an intruder could hide something. To list them, run
        "custodes detect --last" on {{ $labels.instance }}.
    threshold: {type: number, default: 0, meaning: locations}

  - alert: HostDetectionUndelivered
    runbook: host-detection-failed
    expr: >-
      min_over_time(host_detection_delivery_waiting[30m]) > 0
      or host_detection_delivery_rejected > 0
      or host_detection_delivery_dropped > 0
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: Webhooks do not accept the findings of {{ $labels.instance }}.
      description: >-
        {{ $value }} finding(s) were refused, dropped, or queued for at least 30 minutes. All findings are in
        /var/log/security/alerts.log on {{ $labels.instance }}.

  - alert: HostDetectionRebaselined
    runbook: host-detection-finding
    expr: changes(host_detection_baseline_timestamp_seconds[1h]) > 0
    labels: {severity: warning}
    annotations:
      summary: The baseline of host detection on {{ $labels.instance }} was replaced.
      description: >-
        Everything that was on the host when the baseline was replaced now counts as legitimate. If no administrator
        replaced the baseline, assume that an intruder did.
