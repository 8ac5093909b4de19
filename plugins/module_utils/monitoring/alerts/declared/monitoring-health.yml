---
# The alert rules for Prometheus, Alertmanager, Vault, the log pipeline and certificates. docs/development/extend.md describes the keys.
#
# Each alert reaches a receiver within two minutes, if targets are scraped every 10 s (timeout 5 s) and group_wait is 10 s.
# The `for` duration covers at least three evaluations, so that neither a missed scrape nor a short restart fires an alert.
# `up == 0` does not match a target that disappeared, and absent(up) does not match one that is down, so the rules use both.
# If Prometheus stores no samples, every target seems to be absent. A term for missing data therefore requires a recent `up` sample.
# A failed scrape removes the series of a target, so a rule on a gauge has keep_firing_for, unless another alert reports the target.
# A restart resets a counter, which changes() counts too. Rules that count failures therefore subtract the resets.
# Every join includes `cluster`, because two clusters may use the same instance names.
name: monitoring-health
interval: 10s
rules:
  # Expiry time of the certificate of each probed endpoint. A failed handshake reports no expiry time, and the handshake fails
  # once the certificate has expired. The rule therefore keeps its own last value while the probe fails.
  - record: security:endpoint_expiry:timestamp_seconds
    expr: >-
      probe_ssl_earliest_cert_expiry
      or ignoring (component) (last_over_time(security:endpoint_expiry:timestamp_seconds[1h]) and ignoring (component) probe_success == 0)
    labels: {component: certificates}

  # Expiry time of each CA certificate. No exporter reports the CA flag, so the rule uses the name of the Certificate, the file, the
  # Secret or its key. A host name, such as www.example.ca, is not the name of a CA. The label is_ca overrules the name.
  - record: security:ca_expiry:timestamp_seconds
    expr: >-
      (certmanager_certificate_expiration_timestamp_seconds{name!~"www[-_].*",
      name=~"(?i)(.*([-_/]|root[.]?|intermediate[.]))?(ca|root|ca-?certs?)([-_][^/.]*)?([.](crt|pem|cer|der|cert|chain))*"}
      or (x509_cert_not_after{filepath=~"(?i)(.*([-_/]|root[.]?|intermediate[.]))?(ca|root|ca-?certs?)([-_][^/.]*)?([.](crt|pem|cer|der|cert|chain))*"}
      or x509_cert_not_after{secret_name=~"(?i)(.*([-_/]|root[.]?|intermediate[.]))?(ca|root|ca-?certs?)([-_][^/.]*)?([.](crt|pem|cer|der|cert|chain))*"}
      or x509_cert_not_after{secret_key=~"(?i)(.*([-_/]|root[.]?|intermediate[.]))?(ca|root|ca-?certs?)([-_][^/.]*)?([.](crt|pem|cer|der|cert|chain))*"})
      unless x509_cert_not_after{subject_CN=~"[^ ]+[.][a-z]+"} - x509_cert_not_before < 399 * 86400)
      unless {__name__=~"certmanager_certificate_expiration_timestamp_seconds|x509_cert_not_after", is_ca="false"}
      or {__name__=~"certmanager_certificate_expiration_timestamp_seconds|x509_cert_not_after", is_ca="true"}
    labels: {component: certificates}

  # Seconds until expiry, for certificates that should have been renewed by now. If the exporter reports the planned
  # renewal time, the rule ignores a certificate until 15 minutes after that time. Endpoint probes do not report a renewal time. If an endpoint
  # has a short-lived certificate, give it the target label short_lived="true".
  # cert-manager's series are matched on all labels, because the namespace of a Certificate is in `namespace` with
  # honor_labels, and in `exported_namespace` without it.
  - record: security:certificate_left:seconds
    expr: >-
      ((certmanager_certificate_expiration_timestamp_seconds > 0) - time() unless certmanager_certificate_renewal_timestamp_seconds > time() - 15 * 60
      or x509_cert_not_after - time() unless (x509_cert_not_after - time()) / (x509_cert_not_after - x509_cert_not_before) > 0.25)
      unless ignoring (component) security:ca_expiry:timestamp_seconds
      or security:endpoint_expiry:timestamp_seconds{short_lived!="true"} - time()
    labels: {component: certificates}

  # Seconds until expiry, for CA certificates.
  - record: security:ca_left:seconds
    expr: >-
      (security:ca_expiry:timestamp_seconds > 0) - time()
      unless ignoring (component) certmanager_certificate_renewal_timestamp_seconds > time() - 15 * 60
    labels: {component: certificates}

  # Number of targets of each job. The rule remembers a job that has lost all targets, until monitoring_rules_expected_targets names
  # the job. It forgets a job without a `cluster` label when the targets get that label.
  - record: security:job_targets:count
    expr: >-
      count by (cluster, job) (up{job=~
      "prometheus|alertmanager|grafana|vault|fluent-bit|loki|node|vault-health|loki-ready|cert-manager|spire-server|spire-agent|x509-certificate-exporter"})
      or 0 * max by (cluster, job) (last_over_time(security:job_targets:count{job=~
      "prometheus|alertmanager|grafana|vault|fluent-bit|loki|node|vault-health|loki-ready|cert-manager|spire-server|spire-agent|x509-certificate-exporter"}
      [1d]))
      unless on (job) security:job_targets:expected
      unless on (cluster, job) count by (job) (up)
    labels: {component: prometheus}

  # Some counters appear with their first failure, so increase() misses that failure. Their alerts also fire for a counter that did
  # not exist two minutes ago. This rule lists the exceptions: processes that were already running then, but were not scraped.
  - record: security:target_unobserved:info
    expr: >-
      (up{job=~"vault|loki|spire-server|spire-agent"} offset 2m == 0
      or process_start_time_seconds{job=~"vault|loki|spire-server|spire-agent"} unless up offset 2m)
      unless time() - process_start_time_seconds < 180
    labels: {component: prometheus}

  # The targets that are active Vault nodes. Vault adds its own `cluster` label to some metrics. That label remains if the target
  # has none, or with honor_labels. The second term matches these series.
  - record: security:vault_active:info
    expr: >-
      up{job="vault"} == 1 and on (cluster, namespace, job, instance) vault_core_active{job="vault"} == 1
      or up{job="vault"} == 1
      and on (namespace, job, instance) (vault_core_active{job="vault"} == 1 unless on (cluster, namespace, job, instance) up)
    labels: {component: vault}

  # The standby nodes that a Raft leader has reached since their previous scrape. That leader need not be a target. A counter with
  # a single sample has just appeared.
  - record: security:vault_following:info
    expr: >-
      group by (cluster, namespace, job, instance) (vault_raft_rpc_appendEntries_count{job="vault"}
      and (irate(vault_raft_rpc_appendEntries_count{job="vault"}[$window]) > 0
      or count_over_time(vault_raft_rpc_appendEntries_count{job="vault"}[$window]) == 1))
    labels: {component: vault}

  # The clusters whose targets can show the loss of the leader. For scrapes, a target has been the leader, or counts the leader's
  # Raft messages. Without disable_hostname, vault_core_active is missing, and no leader would be recognized. A probe sees no Raft
  # messages, so the leader must have been one of several addresses: a single one may be a load balancer, or one node of many.
  # The rule keeps its own last value while the cluster has targets, so that an outage of any length does not end the evidence.
  - record: security:vault_leader_visible:info
    expr: >-
      group by (cluster, namespace, job) (security:vault_active:info
      or vault_raft_rpc_appendEntries_count{job="vault"} and on (job, instance) vault_core_active{job="vault"}
      or (probe_http_status_code{job="vault-health"} == 200 or probe_http_status_code{job="vault-health"} == 472)
      and on (cluster, namespace) count by (cluster, namespace) (probe_http_status_code{job="vault-health"}) > 1
      or last_over_time(security:vault_leader_visible:info[1d]) and on (cluster, namespace, job) up{job=~"vault|vault-health"})
    labels: {component: vault}

  # The seal state of each target. A node without cluster_name also exports a series from before it knew its cluster's name, and
  # never updates that series. The first two terms therefore prefer a series with the name, in `exported_cluster` or in `cluster`.
  - record: security:vault_unsealed:bool
    expr: >-
      up{job="vault"} * on (cluster, namespace, job, instance) group_left ()
      min by (cluster, namespace, job, instance) (vault_core_unsealed{job="vault", exported_cluster!=""})
      or up{job="vault"} * on (namespace, job, instance) group_left ()
      min by (namespace, job, instance) (vault_core_unsealed{job="vault", cluster!=""} unless on (cluster, namespace, job, instance) up)
      or up{job="vault"} * on (cluster, namespace, job, instance) group_left ()
      min by (cluster, namespace, job, instance) (vault_core_unsealed{job="vault"})
    labels: {component: vault}

  # The names of the hosts whose server is a stopped standby: those that the snapshot agent reports, and the host of its target.
  # The last value covers a reboot.
  - record: security:vault_stopped_host:info
    expr: >-
      group by (cluster, vault_host) ((last_over_time(vault_site_stopped[10m])
      or label_replace(group by (cluster, instance) (last_over_time(vault_site_stopped[10m])),
      "vault_host", "$1", "instance", "(?:https?://)?[[]?([^]/]+?)[]]?(?::[0-9]+)?(?:/.*)?"))
      unless on (cluster, instance) last_over_time(vault_site_active[10m]) == 1)
    labels: {component: vault}

  # The Vault targets on these hosts. With only one cluster, the node_exporter targets may have no `cluster` label.
  - record: security:vault_stopped:info
    expr: >-
      label_replace(up{job=~"vault|vault-health"}, "vault_host", "$1", "instance", "(?:https?://)?[[]?([^]/]+?)[]]?(?::[0-9]+)?(?:/.*)?")
      and on (cluster, vault_host) security:vault_stopped_host:info
      or label_replace(up{job=~"vault|vault-health"}, "vault_host", "$1", "instance", "(?:https?://)?[[]?([^]/]+?)[]]?(?::[0-9]+)?(?:/.*)?")
      and on (vault_host) security:vault_stopped_host:info{cluster=""}
    labels: {component: vault}

  # Records per second that each output should deliver: the input, without the records that filters drop. An OTLP input also
  # counts the spans that it discards, so the rule counts its logs at the filter otlp-flatten.
  # There is no value across a restart. rate() misses the reset of a small counter that is soon back at its old value, so the
  # rates of the inputs, the filters and the outputs would not fit together.
  - record: security:log_records:rate1m
    expr: >-
      sum by (cluster, job, instance) (rate(fluentbit_input_records_total{job="fluent-bit", name!~"opentelemetry.*"}[$window])
      or rate(fluentbit_filter_records_total{job="fluent-bit", name="otlp-flatten"}[$window]))
      - (sum by (cluster, job, instance) (rate(fluentbit_filter_drop_records_total{job="fluent-bit"}[$window]))
      or 0 * sum by (cluster, job, instance) (rate(fluentbit_input_records_total{job="fluent-bit"}[$window])))
      unless on (cluster, job, instance) changes(fluentbit_process_start_time_seconds{job="fluent-bit"}[$window]) > 0
    labels: {component: fluent_bit}

  # The restarts by the role fluent_bit. Each of them gives one filter a new alias.
  - record: security:planned_restarts:count10m
    expr: count by (cluster, job, instance) (last_over_time(fluentbit_filter_records_total{job="fluent-bit", name=~"deployment[.].*"}[10m])) - 1
    labels: {component: fluent_bit}

  - record: security:planned_restarts:count1h
    expr: count by (cluster, job, instance) (last_over_time(fluentbit_filter_records_total{job="fluent-bit", name=~"deployment[.].*"}[1h])) - 1
    labels: {component: fluent_bit}

  # The receiver of this alert raises an alarm if the alert stops arriving. This tests the whole path from a scrape to a receiver.
  - alert: Watchdog
    runbook: alertmanager-down
    expr: vector(1) and on () $is_ingesting
    labels: {severity: none, component: prometheus}
    annotations:
      summary: Prometheus stores samples and evaluates its rules, and Alertmanager delivers alerts.
      description: >-
        This alert always fires. Route it to a dead man's switch outside of this infrastructure, which raises an alarm if the alert stops arriving.
    per: [prometheus]

  - alert: PrometheusDown
    expr: up{job="prometheus"} == 0 or absent(up{job="prometheus"}) and on () $has_scraped
    for: 20s
    labels: {severity: critical, component: prometheus}
    annotations:
      summary: >-
        {{ with $labels.instance }}Prometheus {{ . }} is down.{{ else }}No Prometheus is monitored.{{ end }}
      description: >-
        {{ with $labels.instance }}The other Prometheus cannot scrape {{ . }}. Targets that only this server scrapes
        are not monitored.{{ else }}There is no target in the job {{ $labels.job }}. If Prometheus fails, no alert
        reports it.{{ end }}
    needs: a job that scrapes a Prometheus
    unmet_if: absent(up{job="prometheus"})
    pods:
      always:
        terms:
          - $expected_pod{job="prometheus"} unless on (namespace, pod) up{job="prometheus"} and on () $has_scraped

  # The first term lets a server report itself, because it can send alerts without storing them. The second term checks the other server.
  - alert: PrometheusNotIngesting
    runbook: prometheus-down
    expr: >-
      absent($is_ingesting)
      or sum without (type) (rate(prometheus_tsdb_head_samples_appended_total{job="prometheus"}[$window])) == 0
    for: 20s
    labels: {severity: critical, component: prometheus}
    annotations:
      summary: Prometheus {{ with $labels.instance }}{{ . }} {{ end }}stores no samples.
      description: This server evaluates its rules without current data, so its other alerts cannot fire. Alerts that it resolves now may still be true.
    per: [prometheus]

  # This alert covers the targets that have no dedicated alert, and a node_exporter that answers without the data that other alerts use.
  - alert: MonitoringTargetDown
    expr: >-
      up{job=~"node|vault-health|loki-ready|cert-manager|spire-server|spire-agent|x509-certificate-exporter"} == 0
      or node_textfile_scrape_error{job="node"} == 1
      or node_scrape_collector_success{job="node", collector="filesystem"} == 0
      or node_filesystem_device_error{job="node", fstype=~"ext4|xfs|btrfs|zfs",
      mountpoint!~"/(boot|efi|home|media|root|run|snap|var/lib/(containerd|containers|docker|kubelet)/.+)(/.*)?"} == 1
    for: 30s
    labels: {severity: warning, component: prometheus}
    annotations:
      summary: >-
        {{ $labels.job }} on {{ $labels.instance }} {{ with or $labels.mountpoint $labels.collector }}reports no data for {{ . }}{{ else
        }}{{ if $value }}cannot read a metrics file{{ else }}cannot be scraped{{ end }}{{ end }}.
      description: >-
        The metrics of this target are missing, so the alerts that use them cannot fire. This affects the alerts for backups, host detection, certificates
        or Vault health, depending on the job {{ $labels.job }}.
    per: [device, mountpoint]
    pods:
      with_state:
        terms:
          - label_replace(label_replace(0 * absent(group($state)), "job", "kube-state-metrics", "", ""), "instance", "Kubernetes", "", "")
            and on () $has_scraped

  # The rule counts targets, because a replaced pod has a new address. Without a configured number, it expects the median of the
  # last two hours, and at least one target.
  - alert: MonitoringTargetVanished
    expr: >-
      (max by (job) (security:job_targets:expected)
      - (sum by (job) (security:job_targets:count) or 0 * max by (job) (security:job_targets:expected)) > 0
      or (clamp_min(floor(quantile_over_time(0.5, security:job_targets:count[2h])), 1) - security:job_targets:count > 0)
      unless on (job) security:job_targets:expected)
      and on () $has_scraped
    for: 1m
    labels: {severity: warning, component: prometheus}
    annotations:
      summary: The job {{ $labels.job }}{{ with $labels.cluster }} in the cluster {{ . }}{{ end }} has too few scrape targets.
      description: Service discovery or the scrape configuration lists {{ $value }} fewer than expected. No alert can fire for a missing target.
    detection_seconds: 20

  # The third outage is the fifth change of `up`. The start time reveals restarts between two scrapes. Planned restarts do not count.
  - alert: MonitoringTargetFlapping
    runbook: monitoring-target-down
    expr: >-
      changes(up{job=~
      "prometheus|alertmanager|grafana|vault|fluent-bit|loki|node|vault-health|loki-ready|cert-manager|spire-server|spire-agent|x509-certificate-exporter"}
      [10m]) >= 2 * $threshold - 1
      unless on (cluster, job, instance)
      changes(up[10m]) - on (cluster, job, instance) group_left () 2 * security:planned_restarts:count10m < 2 * $threshold - 1
      or changes(probe_success{job="loki-ready"}[10m]) >= 2 * $threshold - 1
      or changes(process_start_time_seconds{job=~"prometheus|alertmanager|vault|loki|cert-manager|spire-server|spire-agent"}[10m]) >= $threshold
      or changes(fluentbit_process_start_time_seconds{job="fluent-bit"}[10m]) >= $threshold
      unless on (cluster, job, instance)
      changes(fluentbit_process_start_time_seconds[10m]) - on (cluster, job, instance) group_left () security:planned_restarts:count10m < $threshold
      or changes(process_start_time_seconds{job=~"prometheus|alertmanager|vault|loki|cert-manager|spire-server|spire-agent"}[1h]) >= 2 * $threshold
      and changes(process_start_time_seconds[10m]) > 0
      or changes(fluentbit_process_start_time_seconds{job="fluent-bit"}[1h]) >= 2 * $threshold and changes(fluentbit_process_start_time_seconds[10m]) > 0
      unless on (cluster, job, instance)
      changes(fluentbit_process_start_time_seconds[1h]) - on (cluster, job, instance) group_left () security:planned_restarts:count1h < 2 * $threshold
    keep_firing_for: 10m
    labels: {severity: warning, component: prometheus}
    annotations:
      summary: "{{ $labels.job }} on {{ $labels.instance }} keeps failing or restarting."
      description: The target failed or restarted repeatedly. Each outage may be too short for its other alerts.
    threshold: {type: number, default: 3, meaning: outages or restarts in 10 minutes}

  - alert: PrometheusDiscoveryFailing
    runbook: monitoring-target-vanished
    expr: >-
      sum by (cluster, job, instance) (changes(prometheus_sd_refresh_failures_total{job="prometheus"}[15m])
      - resets(prometheus_sd_refresh_failures_total[15m])) >= $threshold
      or sum by (cluster, job, instance) (changes(prometheus_sd_kubernetes_failures_total{job="prometheus"}[5m])
      - resets(prometheus_sd_kubernetes_failures_total[5m])) >= $threshold
      or sum by (cluster, job, instance) (changes(prometheus_sd_file_read_errors_total{job="prometheus"}[15m])
      - resets(prometheus_sd_file_read_errors_total[15m])) >= $threshold
      or sum by (cluster, job, instance) (increase(prometheus_target_sync_failed_total{job="prometheus"}[15m])) > 0
    for: 20s
    keep_firing_for: 5m
    labels: {severity: warning, component: prometheus}
    annotations:
      summary: Prometheus {{ $labels.instance }} cannot update its list of targets.
      description: Service discovery fails. Prometheus keeps scraping the previous targets, and does not monitor new ones.
    threshold: {type: number, default: 2, meaning: failed refreshes}

  - alert: MonitoringConfigRejected
    expr: >-
      last_over_time(prometheus_config_last_reload_successful{job="prometheus"}[2m]) == 0
      or last_over_time(alertmanager_config_last_reload_successful{job="alertmanager"}[2m]) == 0
    for: 20s
    labels: {severity: warning, component: prometheus}
    annotations:
      summary: "{{ $labels.job }} on {{ $labels.instance }} rejected its configuration."
      description: >-
        The service keeps running with the previous configuration. The change is not in effect, and the next restart will
        fail.

  # A pause of the server, for example during a live migration, fails or skips evaluations once. The next two rules ignore that.
  - alert: PrometheusRuleEvaluationFailing
    expr: >-
      changes(prometheus_rule_evaluation_failures_total{job="prometheus"}[5m])
      - resets(prometheus_rule_evaluation_failures_total[5m]) >= $threshold
      or changes(prometheus_rule_evaluation_failures_total{job="prometheus"}[20m])
      - resets(prometheus_rule_evaluation_failures_total[20m]) >= $threshold and prometheus_rule_group_interval_seconds > 90
    for: 10s
    labels: {severity: critical, component: prometheus}
    annotations:
      summary: Prometheus {{ $labels.instance }} fails to evaluate rules.
      description: Rules of {{ $labels.rule_group }} fail repeatedly. Their alerts cannot fire.
    threshold: {type: number, default: 3, meaning: failed evaluations in 5 minutes}
    detection_seconds: 20

  - alert: PrometheusRuleEvaluationsMissed
    runbook: prometheus-rule-evaluation-failing
    expr: >-
      changes(prometheus_rule_group_iterations_missed_total{job="prometheus"}[10m])
      - resets(prometheus_rule_group_iterations_missed_total[10m]) >= $threshold
    for: 10s
    keep_firing_for: 5m
    labels: {severity: warning, component: prometheus}
    annotations:
      summary: Prometheus {{ $labels.instance }} evaluates rules too slowly.
      description: Prometheus keeps skipping evaluations of {{ $labels.rule_group }}. The alerts of this group arrive late.
    threshold: {type: number, default: 3, meaning: delays in 10 minutes}
    detection_seconds: 60

  - alert: PrometheusStorageFailing
    runbook: prometheus-down
    expr: >-
      increase(prometheus_tsdb_wal_writes_failed_total{job="prometheus"}[15m]) > 0
      or increase(prometheus_tsdb_wal_corruptions_total{job="prometheus"}[15m]) > 0
      or increase(prometheus_tsdb_mmap_chunk_corruptions_total{job="prometheus"}[15m]) > 0
      or (prometheus_tsdb_wal_corruptions_total{job="prometheus"} > 0 or prometheus_tsdb_mmap_chunk_corruptions_total{job="prometheus"} > 0)
      and time() - process_start_time_seconds < 900
    labels: {severity: critical, component: prometheus}
    annotations:
      summary: Prometheus {{ $labels.instance }} cannot write its database, or found it corrupted.
      description: A write to the write-ahead log (WAL) failed, or Prometheus discarded corrupted data at its start. Samples were lost.

  # Prometheus compacts every two hours, so a shorter window would resolve the alert between two failures.
  - alert: PrometheusCompactionFailing
    runbook: prometheus-down
    expr: >-
      increase(prometheus_tsdb_compactions_failed_total{job="prometheus"}[3h]) > 0
      or increase(prometheus_tsdb_reloads_failures_total{job="prometheus"}[3h]) > 0
      or increase(prometheus_tsdb_head_truncations_failed_total{job="prometheus"}[3h]) > 0
      or increase(prometheus_tsdb_wal_truncations_failed_total{job="prometheus"}[3h]) > 0
      or increase(prometheus_tsdb_checkpoint_creations_failed_total{job="prometheus"}[3h]) > 0
      or increase(prometheus_tsdb_checkpoint_deletions_failed_total{job="prometheus"}[3h]) > 0
    labels: {severity: warning, component: prometheus}
    annotations:
      summary: Prometheus {{ $labels.instance }} cannot compact its database.
      description: A compaction, a reload of blocks or a truncation of the write-ahead log (WAL) failed. Memory and disk usage grow until it succeeds.

  - alert: PrometheusSamplesRejected
    runbook: prometheus-rule-evaluation-failing
    expr: >-
      changes(prometheus_target_scrapes_sample_out_of_order_total{job="prometheus"}[5m])
      - resets(prometheus_target_scrapes_sample_out_of_order_total[5m]) >= $threshold
      or changes(prometheus_target_scrapes_sample_out_of_bounds_total{job="prometheus"}[5m])
      - resets(prometheus_target_scrapes_sample_out_of_bounds_total[5m]) >= $threshold
      or changes(prometheus_target_scrapes_sample_duplicate_timestamp_total{job="prometheus"}[5m])
      - resets(prometheus_target_scrapes_sample_duplicate_timestamp_total[5m]) >= $threshold
    for: 10s
    keep_firing_for: 5m
    labels: {severity: warning, component: prometheus}
    annotations:
      summary: Prometheus {{ $labels.instance }} rejects scraped samples.
      description: Samples are out of order, too old or duplicates. Either two targets have the same labels, or a clock was set back.
    threshold: {type: number, default: 3, meaning: scrapes with rejected samples in 5 minutes}
    detection_seconds: 20

  # The URL is not in the text, because it may contain a secret. Newer versions of Prometheus report the newest sample for each queue.
  # A queue that has never sent a sample reports no time, or 0.
  - alert: PrometheusRemoteWriteFailing
    runbook: prometheus-rule-evaluation-failing
    expr: >-
      changes(prometheus_remote_storage_samples_failed_total{job="prometheus"}[5m])
      - resets(prometheus_remote_storage_samples_failed_total[5m]) >= 3
      or max by (cluster, job, instance) (prometheus_remote_storage_highest_timestamp_in_seconds{job="prometheus"})
      - on (cluster, job, instance) group_right () (prometheus_remote_storage_queue_highest_sent_timestamp_seconds{job="prometheus"} > 0
      or 0 * (prometheus_remote_storage_samples_pending{job="prometheus"} > 0)) > $threshold
      unless prometheus_remote_storage_queue_highest_timestamp_seconds
      or prometheus_remote_storage_queue_highest_timestamp_seconds{job="prometheus"}
      - prometheus_remote_storage_queue_highest_sent_timestamp_seconds > $threshold
    for: 30s
    keep_firing_for: 5m
    labels: {severity: warning, component: prometheus}
    annotations:
      summary: Prometheus {{ $labels.instance }} cannot write to the remote storage {{ $labels.remote_name }}.
      description: The remote storage rejects samples, or receives them late. Prometheus keeps unsent samples for about two hours.
    threshold: {type: number, default: 45, meaning: seconds behind}
    detection_seconds: 45

  # A scrape takes up to five seconds, so the threshold must be higher than that.
  - alert: HostClockSkew
    expr: >-
      abs(node_time_seconds{job="node"} - timestamp(node_time_seconds{job="node"})) > $threshold
      or abs(node_timex_offset_seconds{job="node"}) > $threshold
    for: 1m
    keep_firing_for: 5m
    labels: {severity: warning, component: prometheus}
    annotations:
      summary: The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}.
      description: >-
        The clock differs from that of Prometheus or of its time server. Certificates, tokens, log timestamps and alerts on the age of a job depend on it.
    threshold: {type: number, default: 10, meaning: seconds}

  - alert: HostClockNotSynchronized
    runbook: host-clock-skew
    expr: node_timex_sync_status{job="node"} == 0 and node_timex_maxerror_seconds{job="node"} >= 16
    for: 10m
    keep_firing_for: 30s
    labels: {severity: warning, component: prometheus}
    annotations:
      summary: The clock of {{ $labels.instance }} is not synchronized.
      description: No time server corrects this clock, so it will drift.
    needs: a time service that reports to the kernel of each host

  # No metric names the directories of a service, so the next two rules cover each data file system in the job `node`.
  # One large file would distort the prediction for an hour, so the usage must still be growing.
  - alert: FilesystemFillingUp
    runbook: filesystem-almost-full
    expr: >-
      (predict_linear(node_filesystem_avail_bytes{job="node"}[1h], $threshold) < 0
      and node_filesystem_avail_bytes < 0.5 * node_filesystem_size_bytes and node_filesystem_avail_bytes < node_filesystem_avail_bytes offset 5m
      or predict_linear(node_filesystem_files_free{job="node"}[1h], $threshold) < 0
      and node_filesystem_files_free < 0.5 * node_filesystem_files and node_filesystem_files_free < node_filesystem_files_free offset 5m)
      and node_filesystem_readonly{job="node", mountpoint!~"/(boot|efi|media|run|snap|var/lib/(containerd|docker|kubelet)/.+)(/.*)?"} == 0
      or predict_linear(kubelet_volume_stats_available_bytes{
      persistentvolumeclaim=~".*(vault|openbao|prometheus|alertmanager|loki|opensearch|elasticsearch).*"}[1h], $threshold) < 0
      and kubelet_volume_stats_available_bytes < 0.5 * kubelet_volume_stats_capacity_bytes
      and kubelet_volume_stats_available_bytes < kubelet_volume_stats_available_bytes offset 5m
    for: 10m
    keep_firing_for: 30m
    labels: {severity: warning, component: prometheus}
    annotations:
      summary: >-
        {{ with $labels.persistentvolumeclaim }}The volume {{ . }}{{ else }}The file system {{ $labels.mountpoint }} of {{ $labels.instance }}{{ end }}
        is filling up.
      description: At the rate of the last hour, its space or its inodes will soon run out. Vault, Prometheus and log backends fail on a full disk.
    threshold: {type: duration, default: 4h, meaning: time until the disk is full}
    per: [device, mountpoint]

  - alert: FilesystemAlmostFull
    expr: >-
      (node_filesystem_avail_bytes < $threshold * node_filesystem_size_bytes < 10e9
      or node_filesystem_files_free < $threshold * node_filesystem_files)
      and node_filesystem_readonly{job="node", mountpoint!~"/(boot|efi|media|run|snap|var/lib/(containerd|docker|kubelet)/.+)(/.*)?"} == 0
      or kubelet_volume_stats_available_bytes{persistentvolumeclaim=~".*(vault|openbao|prometheus|alertmanager|loki|opensearch|elasticsearch).*"}
      < $threshold * kubelet_volume_stats_capacity_bytes
      or kubelet_volume_stats_inodes_free{persistentvolumeclaim=~".*(vault|openbao|prometheus|alertmanager|loki|opensearch|elasticsearch).*"}
      < $threshold * kubelet_volume_stats_inodes
    for: 1m
    keep_firing_for: 5m
    labels: {severity: warning, component: prometheus}
    annotations:
      summary: >-
        {{ with $labels.persistentvolumeclaim }}The volume {{ . }}{{ else }}The file system {{ $labels.mountpoint }} of {{ $labels.instance }}{{ end }}
        is almost full.
      description: Little space or few inodes are free. Vault, Prometheus and log backends fail on a full disk.
    threshold: {type: ratio, default: 0.05, meaning: free share}
    per: [device, mountpoint]

  # When Alertmanager restarts, one notification fails. Prometheus repeats it after a minute.
  # After a reload, it has no Alertmanager for one scrape. That can be the last sample of a target that the reload removed.
  - alert: PrometheusNotificationsFailing
    runbook: alertmanager-down
    expr: >-
      changes(prometheus_notifications_errors_total{job="prometheus"}[3m]) - resets(prometheus_notifications_errors_total[3m]) >= $threshold
      or changes(prometheus_notifications_dropped_total{job="prometheus"}[3m]) - resets(prometheus_notifications_dropped_total[3m]) >= $threshold
      unless on (cluster, job, instance) changes(prometheus_notifications_errors_total{job="prometheus"}[3m]) > 0
      or last_over_time(prometheus_notifications_alertmanagers_discovered{job="prometheus"}[2m]) < 1
      and idelta(prometheus_notifications_alertmanagers_discovered{job="prometheus"}[3m]) == 0
    for: 10s
    labels: {severity: critical, component: prometheus}
    annotations:
      summary: "Prometheus {{ $labels.instance }} cannot send its alerts{{ with $labels.alertmanager }} to {{ . }}{{ end }}."
      description: >-
        {{ if $labels.alertmanager }}Notifications to {{ $labels.alertmanager }} fail repeatedly.{{ else }}It has no
        Alertmanager to send alerts to, or its queue is full.{{ end }} This alert was delivered by another path.
    threshold: {type: number, default: 2, meaning: failures in 3 minutes}
    detection_seconds: 60

  - alert: AlertmanagerDown
    expr: up{job="alertmanager"} == 0 or absent(up{job="alertmanager"}) and on () $has_scraped
    for: 20s
    labels: {severity: critical, component: alertmanager}
    annotations:
      summary: >-
        {{ with $labels.instance }}Alertmanager {{ . }} is down.{{ else }}No Alertmanager is monitored.{{ end }}
      description: >-
        {{ with $labels.instance }}{{ . }} cannot be scraped. If it is the only Alertmanager, no alert is delivered,
        and only the external dead man's switch can report the outage.{{ else }}There is no target in the job {{
        $labels.job }}.{{ end }}
    pods:
      always:
        terms:
          - $expected_pod{job="alertmanager"} unless on (namespace, pod) up{job="alertmanager"} and on () $has_scraped

  # If you run several independent Alertmanagers on purpose, give each one a different value for the `cluster` label.
  - alert: AlertmanagerClusterOutOfSync
    expr: >-
      alertmanager_cluster_members{job="alertmanager"}
      < on (cluster, namespace, job) group_left () count by (cluster, namespace, job) (alertmanager_cluster_members{job="alertmanager"})
      or count by (cluster, namespace, job) (count_values by (cluster, namespace, job) ("hash", alertmanager_config_hash{job="alertmanager"})) > 1
    for: 1m
    labels: {severity: warning, component: alertmanager}
    annotations:
      summary: "The Alertmanagers are out of sync{{ with $labels.instance }}: {{ . }} sees {{ $value }} members{{ end }}."
      description: >-
        {{ if $labels.instance }}This instance sees fewer cluster members than there are running Alertmanagers.{{ else }}The
        Alertmanagers run with {{ $value }}
        different configurations.{{ end }} Notifications may be duplicated, and a silence may apply to only one instance.
    needs: Alertmanagers that are peers, or that have different cluster labels
    unmet_if: count by (cluster, namespace, job) (alertmanager_cluster_enabled{job="alertmanager"} == 0) > 1

  # The first term finds failing requests. The second term finds a hanging receiver, whose notification fails only
  # once per group_interval. The third term finds a hanging mail server, for which Alertmanager may wait forever: a
  # notification began and has not ended. A resolved alert with `send_resolved: false` changes the counters in the same way,
  # so that term does not apply shortly after an alert has ended, or while other mail is sent.
  - alert: AlertmanagerDeliveryFailing
    expr: >-
      changes(alertmanager_notification_requests_failed_total{job="alertmanager"}[5m])
      - resets(alertmanager_notification_requests_failed_total[5m]) >= 3
      or sum without (reason) (changes(alertmanager_notifications_failed_total{job="alertmanager"}[6m])
      - resets(alertmanager_notifications_failed_total{job="alertmanager"}[6m])) >= 2
      or (min_over_time(delta((alertmanager_notifications_total{job="alertmanager", integration="email"}
      - sum without (reason) (alertmanager_notifications_failed_total{job="alertmanager"})
      - alertmanager_notification_requests_total{job="alertmanager"}
      + alertmanager_notification_requests_failed_total{job="alertmanager"})[2m:10s])[50s:10s]) > 0
      unless changes(alertmanager_notification_requests_total{job="alertmanager"}[3m]) >= 3
      unless on (cluster, job, instance) resets(alertmanager_dispatcher_aggregation_groups{job="alertmanager"}[3m]) > 0
      unless on (cluster, job, instance) resets(alertmanager_alerts{job="alertmanager", state="active"}[8m]) > 0)
    for: 10s
    keep_firing_for: 5m
    labels: {severity: critical, component: alertmanager}
    annotations:
      summary: "Alertmanager {{ $labels.instance }} cannot deliver to {{ $labels.integration }}."
      description: >-
        Requests to receivers of the type {{ $labels.integration }} fail repeatedly. Alertmanager keeps retrying for as long as the alert fires.
    per: [integration]
    detection_seconds: 60

  # Grafana is optional, so the rule has no absent(). MonitoringTargetVanished reports a target that has disappeared.
  - alert: GrafanaDown
    runbook: monitoring-target-down
    expr: up{job="grafana"} == 0
    for: 30s
    labels: {severity: critical, component: grafana}
    annotations:
      summary: Grafana on {{ $labels.instance }} is down.
      description: Prometheus cannot scrape Grafana. While Grafana is down, it shows no dashboards and evaluates none of its own alert rules.

  # Status code 0 means that the probe got no response. Standby nodes return 429, 472 or 473, and count as up.
  - alert: VaultDown
    expr:
      - &vault_target_down >-
        (up{job="vault"} == 0 or probe_http_status_code{job="vault-health"} == 0)
        unless on (cluster, job, instance) security:vault_stopped:info
      - absent(up{job=~"vault|vault-health"}) and on () $has_scraped
    for: 20s
    labels: {severity: critical, component: vault}
    annotations:
      summary: "{{ with $labels.instance }}Vault on {{ . }} is down.{{ else }}No Vault is monitored.{{ end }}"
      description: >-
        {{ with $labels.instance }}{{ . }} answers neither scrapes nor the health probe.{{ else }}No scrape target
        for Vault exists.{{ end }} If quorum is lost, no client can read or renew a secret.
    watches: vault
    pods:
      always:
        terms:
          - $expected_pod{job="vault"} unless on (namespace, pod) up{job="vault"} and on () $has_scraped
      with_vaults:
        terms:
          - $expected_pod{job=""} and on (namespace, pod) ($firing_without_state)
        annotations_by_label:
          pod: {description: "The pod is missing, is not ready, or does not answer scrapes. It may be sealed."}
      # The readiness also shows a pod that has lost its data, or that has no telemetry.
      # Without the offset, a single scrape of kube-state-metrics would last for longer than `for`.
      each_vault:
        terms:
          - $expected_pod$pods unless on (namespace, pod) $ready == 1 unless on (namespace, pod) $ready offset 15s == 1
            unless on (namespace, pod) min_over_time(security:vault_unsealed:bool[1m]) == 0 and on () $state
      without_vault_job:
        expr: *vault_target_down

  # A sealed node stops exporting the metric after prometheus_retention_time, so the rule uses the last known value. A sealed
  # node also answers scrapes only if unauthenticated_metrics_access is enabled. A node that starts sealed has no last known
  # value, but the sys/health probe detects it.
  - alert: VaultSealed
    expr: >-
      last_over_time(security:vault_unsealed:bool[1d]) == 0 and ignoring (component) up{job="vault"} == 1
      or probe_http_status_code{job="vault-health"} == 503
    for: 20s
    labels: {severity: critical, component: vault}
    annotations:
      summary: Vault on {{ $labels.instance }} is sealed.
      description: >-
        The node is running, but serves no requests. If it uses auto-unseal, the KMS is unreachable. Otherwise, the node was restarted
        or an operator sealed it.

  # Vault adds a `cluster` label to only some of its metrics, so the rule uses the label of the scrape target. Status 472 means
  # the active node of a disaster recovery secondary. Status 474 means a standby node that cannot reach its leader. On Kubernetes,
  # each namespace has its own cluster. Standby nodes alone prove nothing, because their leader may be no target.
  - alert: VaultNoLeader
    runbook: vault-down
    expr: >-
      (count by (cluster, namespace) (up{job="vault"} == 1 and on (cluster, namespace, job) security:vault_leader_visible:info)
      unless on (cluster, namespace) security:vault_active:info
      or count by (cluster, namespace) (probe_http_status_code{job="vault-health"} > 0
      and on (cluster, namespace, job) (security:vault_leader_visible:info or probe_http_status_code{job="vault-health"} == 474))
      unless on (cluster, namespace) (probe_http_status_code{job="vault-health"} == 200 or probe_http_status_code{job="vault-health"} == 472))
      unless on (cluster, namespace) security:vault_following:info
    for: 30s
    labels: {severity: critical, component: vault}
    annotations:
      summary: "Vault{{ with $labels.cluster }} cluster {{ . }}{{ end }}{{ with $labels.namespace }} in the namespace {{ . }}{{ end }} has no leader."
      description: >-
        {{ $value }} of its nodes answer, but none of them is active: quorum is lost, or no election succeeds. Vault
        serves no requests.
    needs: each node of an initialized cluster as a target, and disable_hostname in Vault's telemetry block
    silent_if: >-
      group by (cluster, namespace, job) ((up{job="vault"} == 1 or probe_http_status_code{job="vault-health"} > 0)
      unless on (cluster, namespace) (security:vault_leader_visible:info or probe_http_status_code{job="vault-health"} == 474))
    detection_seconds: 10

  - alert: VaultMultipleLeaders
    expr: >-
      count by (cluster, namespace) (security:vault_active:info) > 1
      or count by (cluster, namespace) (probe_http_status_code{job="vault-health"} == 200) > 1
    for: 1m
    labels: {severity: warning, component: vault}
    annotations:
      summary: Vault{{ with $labels.cluster }} cluster {{ . }}{{ end }} has {{ $value }} active nodes.
      description: >-
        Either the cluster has split, or the targets of several clusters have the same cluster label. In both cases, one active node hides the
        failure of another.
    needs: a cluster label for each cluster, scrapes without a token, and health probes without standbyok
    unmet_if: >-
      count(security:vault_active:info{cluster="", namespace=""}) > 1
      or count by (cluster, namespace) (probe_http_status_code{job="vault-health"} == 200) > 1

  - alert: VaultAuditFailing
    expr: >-
      increase(vault_audit_log_request_failure{job="vault"}[2m]) > 0
      or increase(vault_audit_log_response_failure{job="vault"}[2m]) > 0
      or (vault_audit_log_request_failure{job="vault"} > 0 unless vault_audit_log_request_failure offset 2m
      or vault_audit_log_response_failure{job="vault"} > 0 unless vault_audit_log_response_failure offset 2m)
      unless on (cluster, job, instance) security:target_unobserved:info
    keep_firing_for: 5m
    labels: {severity: critical, component: vault}
    annotations:
      summary: Vault on {{ $labels.instance }} cannot write its audit log.
      description: No audit device accepted a request or a response. Vault refuses each request that it cannot audit.

  - alert: VaultNodeLost
    runbook: vault-down
    expr: >-
      probe_http_status_code{job="vault-health"} == 501
      or probe_http_status_code{job="vault-health"} == 530
    for: 20s
    labels: {severity: critical, component: vault}
    annotations:
      summary: Vault on {{ $labels.instance }} is not a member of its cluster.
      description: >-
        The health endpoint returns {{ $value }}. 501 means that the node was never initialized or has lost its
        data. 530 means that the node was removed from the cluster.

  # A former leader exports its last values for a day, so only the active node counts.
  - alert: VaultAutopilotUnhealthy
    runbook: vault-down
    expr: vault_autopilot_healthy{job="vault"} == 0 and on (cluster, namespace, job, instance) security:vault_active:info
    for: 1m
    labels: {severity: warning, component: vault}
    annotations:
      summary: "Vault's autopilot reports the cluster{{ with $labels.cluster }} {{ . }}{{ end }} as unhealthy."
      description: >-
        The leader, {{ $labels.instance }}, has a peer that is dead, sealed or lagging.

  - alert: VaultNoFailureTolerance
    runbook: vault-down
    expr: vault_autopilot_failure_tolerance{job="vault"} < $threshold and on (cluster, namespace, job, instance) security:vault_active:info
    for: 1m
    labels: {severity: warning, component: vault}
    annotations:
      summary: "Vault{{ with $labels.cluster }} cluster {{ . }}{{ end }} cannot tolerate the loss of another voter."
      description: >-
        Reported by the leader, {{ $labels.instance }}. If one more node fails, quorum is lost.
    threshold: {type: number, default: 1, meaning: voters that the cluster must be able to lose}
    needs: enough voters in each cluster, by default three
    unmet_if: >-
      vault_autopilot_failure_tolerance{job="vault"} < $threshold and on (job, instance) vault_autopilot_healthy == 1
      and on (job, instance) security:vault_active:info

  # This alert fires if Fluent Bit is down, or if an output delivers nothing. One record per minute is 0.017 per second, so a rate
  # below 0.01 is a rounding error. An additional output may match only some records, so it counts as failing only while it retries.
  # A quiet host has minutes without input or retries, so the alert keeps firing until the output delivers a record.
  - alert: LogPipelineDown
    expr: >-
      up{job="fluent-bit"} == 0
      or absent(up{job="fluent-bit"}) and on () $has_scraped
      or rate(fluentbit_output_proc_records_total{job="fluent-bit", name=~"primary|secondary|local"}[$window]) == 0
      and on (cluster, job, instance) security:log_records:rate1m > 0.01
      or rate(fluentbit_output_proc_records_total{job="fluent-bit", name!~"primary|secondary|local"}[$window]) == 0
      and rate(fluentbit_output_retries_total{job="fluent-bit"}[$window]) > 0
      or rate(fluentbit_output_proc_records_total{job="fluent-bit"}[$window]) == 0
      and on (cluster, job, instance, name) ALERTS{alertname="LogPipelineDown", alertstate="firing"}
    for: 20s
    labels: {severity: critical, component: fluent_bit}
    annotations:
      summary: >-
        {{ if $labels.name }}The {{ $labels.name }} log output of {{ $labels.instance }} delivers no records.{{ else
        if $labels.instance }}Fluent Bit on {{ $labels.instance }} is down.{{ else }}No Fluent Bit is monitored.{{
        end }}
      description: >-
        {{ if $labels.name }}Fluent Bit reads records, but this output has delivered none for a minute. The records are queued on disk until the queue is
        full. The other outputs continue.{{ else if $labels.instance }}No log line
        leaves {{ $labels.instance }}. Once Fluent Bit runs again, it ships the lines that are in files, unless the
        files were rotated away.{{ else }}There is no target in the job {{ $labels.job }}.{{ end }}
    per: [name]
    watches: fluent-bit

  # A Fluent Bit that has never had one of the two aliases was configured by another tool, and is not expected to have them.
  - alert: LogPipelineOutputMissing
    runbook: log-pipeline-down
    expr: >-
      up{job="fluent-bit"} == 1 unless on (cluster, job, instance)
      count by (cluster, job, instance) (fluentbit_output_proc_records_total{job="fluent-bit", name=~"primary|secondary"}) >= 2
      and on (cluster, job, instance) (last_over_time(fluentbit_output_proc_records_total{job="fluent-bit", name=~"primary|secondary"}[1h])
      or last_over_time(ALERTS{alertname="LogPipelineOutputMissing", alertstate="firing"}[1h]))
    for: 1m
    keep_firing_for: 30s
    labels: {severity: warning, component: fluent_bit}
    annotations:
      summary: Fluent Bit on {{ $labels.instance }} does not ship every line to two backends.
      description: >-
        Fluent Bit is running, but the output with the alias primary or secondary is missing.
    needs: both of the outputs primary and secondary, or neither

  # The s3 output counts a failed upload as an error and as dropped records, although it keeps the records.
  # Fluent Bit cannot count the records of an unreadable OTLP request, so the rule uses the bytes that two filters drop.
  - alert: LogPipelineRecordsDropped
    runbook: log-pipeline-dead-letters
    expr: >-
      increase(fluentbit_output_dropped_records_total{job="fluent-bit"}[5m]) > 0
      unless increase(fluentbit_output_errors_total{job="fluent-bit", name="s3"}[5m]) > 0
      or increase(fluentbit_filter_drop_bytes_total{job="fluent-bit", name=~"otlp-rewrite|otlp-unreadable"}[5m]) > 0
    labels: {severity: critical, component: fluent_bit}
    annotations:
      summary: "{{ $labels.instance }} has dropped log records for {{ $labels.name }}."
      description: >-
        {{ if match "^otlp-(rewrite|unreadable)$" $labels.name }}Fluent Bit accepted an OTLP request that it cannot read, and discarded it.{{ else -}}
        About {{ $value | printf "%.0f" }} records were dropped in five minutes. Either the queue on disk is full, which drops the oldest records,
        or the backend rejected the records permanently. The dead-letter queue may hold rejected records.{{ end }}
    per: [name]

  # The next two rules compare an output with the input, so they also fire if both outputs lag. Below 12 records a minute, one
  # record in transit would distort the ratio. Retries come in bursts, so the alerts keep firing for five minutes.
  - alert: LogPipelinePrimaryLagging
    runbook: log-pipeline-down
    expr: >-
      (rate(fluentbit_output_proc_records_total{job="fluent-bit", name="primary"}[$window]) > 0)
      < on (cluster, job, instance) group_left () (security:log_records:rate1m > 0.2) * $threshold
    for: 20s
    keep_firing_for: 5m
    labels: {severity: warning, component: fluent_bit}
    annotations:
      summary: The primary log output of {{ $labels.instance }} lags behind the input.
      description: The output delivers only {{ $value | humanize }} records a second, far fewer than Fluent Bit reads. Its queue on disk is growing.
    threshold: {type: ratio, default: 0.5, meaning: delivered share}

  - alert: LogPipelineSecondaryLagging
    runbook: log-pipeline-down
    expr: >-
      (rate(fluentbit_output_proc_records_total{job="fluent-bit", name="secondary"}[$window]) > 0)
      < on (cluster, job, instance) group_left () (security:log_records:rate1m > 0.2) * $threshold
    for: 20s
    keep_firing_for: 5m
    labels: {severity: warning, component: fluent_bit}
    annotations:
      summary: The secondary log output of {{ $labels.instance }} lags behind the input.
      description: The output delivers only {{ $value | humanize }} records a second, far fewer than Fluent Bit reads. Its queue on disk is growing.
    threshold: {type: ratio, default: 0.5, meaning: delivered share}

  # On a full disk, Fluent Bit discards new records before it counts them. The role fluent_bit adds the input `heartbeat`, whose
  # counter increases every five seconds on a quiet host too.
  - alert: LogPipelineInputStalled
    runbook: log-pipeline-disk-full
    expr: rate(fluentbit_input_records_total{job="fluent-bit", name="heartbeat"}[$window]) == 0
    for: 20s
    labels: {severity: critical, component: fluent_bit}
    annotations:
      summary: Fluent Bit on {{ $labels.instance }} cannot store new records.
      description: >-
        Fluent Bit has not stored its own heartbeat record for a minute. If the file system of the queue is full, every new line is lost for all outputs.

  # Many logs are quiet for days. The alert therefore fires for an input that was busy in the hour before it stopped, or if all
  # inputs of a host have stopped. It keeps firing until the input reads a record.
  - alert: LogPipelineInputSilent
    runbook: log-pipeline-file-unread
    expr: >-
      increase(fluentbit_input_records_total{job="fluent-bit", name!~"heartbeat|storage_backlog.*|emitter_for_.*"}[1h]) == 0
      and on (cluster, job, instance, name) (changes(fluentbit_input_records_total{job="fluent-bit"}[1h] offset 1h) >= $threshold
      or last_over_time(ALERTS{alertname="LogPipelineInputSilent", alertstate="firing"}[15m]))
      and on (cluster, job, instance) last_over_time(fluentbit_input_records_total{job="fluent-bit"}[2m])
      or sum by (cluster, job, instance) (increase(fluentbit_input_records_total{job="fluent-bit", name!="heartbeat"}[1h])) == 0
      and on (cluster, job, instance) last_over_time(fluentbit_input_records_total{job="fluent-bit"}[5m] offset 1h)
    for: 1m
    labels: {severity: warning, component: fluent_bit}
    annotations:
      summary: Fluent Bit on {{ $labels.instance }} reads no records{{ with $labels.name }} from the input {{ . }}{{ end }}.
      description: No record has arrived for at least an hour. Either the source has stopped logging, or Fluent Bit no longer reads it.
    threshold: {type: number, default: 30, meaning: scrapes with new records in the hour before the silence}
    per: [name]
    needs: at least one log record an hour on each host

  # Fluent Bit has no metric for a file that it cannot open, so the timer of the dead-letter queue compares its positions with the files.
  - alert: LogPipelineFileUnread
    expr: log_pipeline_unread_files > 0
    keep_firing_for: 2m
    labels: {severity: critical, component: fluent_bit}
    annotations:
      summary: Fluent Bit on {{ $labels.instance }} does not read {{ $value }} file(s) of the input {{ $labels.name }}.
      description: The lines of these files reach no backend. The journal of custodes-dead-letters.service has their paths.
    per: [name]

  # Each flush adds a chunk, so a quiet host reaches the limit of 16,384 chunks before the size limit.
  - alert: LogPipelineQueueFilling
    runbook: log-pipeline-down
    expr: >-
      fluentbit_output_chunk_available_capacity_percent{job="fluent-bit"} < 100 * $threshold
      or fluentbit_storage_fs_chunks{job="fluent-bit"} > 16384 - 16384 * $threshold
    for: 30s
    keep_firing_for: 30s
    labels: {severity: warning, component: fluent_bit}
    annotations:
      summary: "The {{ with $labels.name }}{{ . }} {{ end }}log queue of {{ $labels.instance }} is almost full."
      description: >-
        At its size limit, Fluent Bit drops the oldest records. At 16,384 waiting chunks, every output stops.
    threshold: {type: ratio, default: 0.25, meaning: free share}
    per: [name]

  # No metric names the directories of Fluent Bit, so the next two rules cover each writable data file system of its host.
  # They match the two jobs on `instance` without the port.
  - alert: LogPipelineDiskLow
    runbook: log-pipeline-disk-full
    expr: >-
      label_replace((node_filesystem_avail_bytes < $threshold * node_filesystem_size_bytes < 10e9
      or node_filesystem_files_free < 0.05 * node_filesystem_files)
      and node_filesystem_readonly{job="node", mountpoint!~"/(boot|efi|media|run|snap|var/lib/(containerd|docker|kubelet)/.+)(/.*)?"} == 0,
      "host", "$1", "instance", "(.*?)(:[0-9]+)?")
      and on (cluster, host) label_replace(up{job="fluent-bit"}, "host", "$1", "instance", "(.*?)(:[0-9]+)?")
    for: 30s
    keep_firing_for: 30s
    labels: {severity: warning, component: fluent_bit}
    annotations:
      summary: The file system {{ $labels.mountpoint }} of {{ $labels.host }} is almost full.
      description: >-
        Little space or few inodes are free. If Fluent Bit writes to this file system, it loses lines once the file system is full.
    threshold: {type: ratio, default: 0.1, meaning: free share}
    per: [device, mountpoint]

  # This is the only signal for the local file, because Fluent Bit counts a failed write as delivered. One chunk has up to 2 MB.
  - alert: LogPipelineDiskFull
    expr: >-
      label_replace((node_filesystem_avail_bytes < 2e6 < 0.1 * node_filesystem_size_bytes
      or node_filesystem_files_free < 10 < node_filesystem_files)
      and node_filesystem_readonly{job="node", mountpoint!~"/(boot|efi|media|run|snap|var/lib/(containerd|docker|kubelet))(/.*)?"} == 0,
      "host", "$1", "instance", "(.*?)(:[0-9]+)?")
      and on (cluster, host) label_replace(up{job="fluent-bit"}, "host", "$1", "instance", "(.*?)(:[0-9]+)?")
    for: 20s
    keep_firing_for: 30s
    labels: {severity: critical, component: fluent_bit}
    annotations:
      summary: The file system {{ $labels.mountpoint }} of {{ $labels.host }} is full.
      description: >-
        If the queue or the local file of Fluent Bit is on this file system, lines are being lost. Fluent Bit does not count these lines as dropped.
    per: [device, mountpoint]

  # A burst or a catch-up causes retries for some minutes, so this alert waits longer than the others.
  - alert: LogPipelineRetrying
    runbook: log-pipeline-down
    expr: >-
      increase(fluentbit_output_retries_total{job="fluent-bit"}[10m]) > 0
      and increase(fluentbit_output_proc_records_total{job="fluent-bit"}[10m]) > 0
    for: 30m
    labels: {severity: warning, component: fluent_bit}
    annotations:
      summary: The {{ $labels.name }} log output of {{ $labels.instance }} keeps retrying some records.
      description: The backend accepts some records, but has refused others for half an hour. They wait in the queue on disk.
    per: [name]

  - alert: LogPipelineUploadFailing
    runbook: log-pipeline-down
    expr: >-
      increase(fluentbit_output_errors_total{job="fluent-bit", name="s3"}[15m]) > 0
      or increase(fluentbit_output_retries_total{job="fluent-bit", name="s3"}[15m]) > 0
    labels: {severity: warning, component: fluent_bit}
    annotations:
      summary: "{{ $labels.instance }} cannot upload log records to S3."
      description: An upload failed in the last 15 minutes. The records wait on disk.

  - alert: LogPipelineDeadLetters
    expr: log_dead_letters_bytes > 0
    keep_firing_for: 30s
    labels: {severity: warning, component: fluent_bit}
    annotations:
      summary: "{{ $labels.instance }} holds log records that the {{ $labels.name }} backend did not accept."
      description: The records are missing from that backend until an operator replays them.
    per: [name]

  # After a boot, the metrics file is old until the timer has run.
  - alert: LogPipelineDeadLetterLimit
    runbook: log-pipeline-dead-letters
    expr: >-
      time() - log_dead_letters_last_discard_timestamp_seconds < 300
      or time() - log_dead_letters_last_run_timestamp_seconds > 600
      unless on (cluster, instance) time() - node_boot_time_seconds < 300
    keep_firing_for: 30s
    labels: {severity: critical, component: fluent_bit}
    annotations:
      summary: The dead-letter queue of {{ $labels.instance }} is full, or its limit is not enforced.
      description: Either the timer deletes the oldest dead letters, or it has not run for ten minutes and the queue can fill the disk.

  - alert: LokiNotReady
    expr: up{job="loki"} == 0 or probe_success{job="loki-ready"} == 0 or absent(up{job=~"loki|loki-ready"}) and on () $has_scraped
    for: 30s
    labels: {severity: critical, component: loki}
    annotations:
      summary: "{{ with $labels.instance }}Loki on {{ . }} is not ready.{{ else }}No Loki is monitored.{{ end }}"
      description: >-
        {{ with $labels.instance }}{{ . }} does not answer, or reports that it is not ready. Fluent Bit queues its
        records on disk.{{ else }}No scrape target for Loki exists.{{ end }}

  # On a quiet route, one failed request would exceed any ratio, so the errors must repeat. A route that ends with Loop is an
  # internal stream, which can end with an error when a component stops.
  - alert: LokiRequestsFailing
    runbook: loki-not-ready
    expr: >-
      sum by (cluster, namespace, job, route) (rate(loki_request_duration_seconds_count{job="loki", route!~"ready|.*Loop", status_code=~"5..|error"}[$window]))
      / sum by (cluster, namespace, job, route) (rate(loki_request_duration_seconds_count{job="loki"}[$window])) > $threshold
      and sum by (cluster, namespace, job, route) (changes(loki_request_duration_seconds_count{job="loki", status_code=~"5..|error"}[5m])) >= 3
    for: 20s
    keep_firing_for: 5m
    labels: {severity: critical, component: loki}
    annotations:
      summary: Loki{{ with $labels.cluster }} in the cluster {{ . }}{{ end }} fails requests to {{ $labels.route }}.
      description: >-
        {{ $value | humanizePercentage }} of the requests fail with a server error. Fluent Bit retries failed pushes, and queues the records on disk.
    threshold: {type: ratio, default: 0.1, meaning: failed share}
    per: [route]

  - alert: LokiDiscardingSamples
    runbook: loki-not-ready
    expr: >-
      increase(loki_discarded_samples_total{job="loki"}[2m]) > $threshold
      or loki_discarded_samples_total{job="loki"} > $threshold unless loki_discarded_samples_total offset 2m
      unless on (cluster, job, instance) security:target_unobserved:info
    keep_firing_for: 10m
    labels: {severity: warning, component: loki}
    annotations:
      summary: Loki on {{ $labels.instance }} discards log lines ({{ $labels.reason }}).
      description: Fluent Bit retries lines that exceed a rate limit. Lines that Loki discards for another reason are missing from Loki.
    threshold: {type: number, default: 0, meaning: discarded lines in 2 minutes}
    per: [reason, tenant]

  - alert: LokiStorageFailing
    runbook: loki-not-ready
    expr: >-
      changes(loki_ingester_chunks_flush_failures_total{job="loki"}[10m]) - resets(loki_ingester_chunks_flush_failures_total[10m]) >= $threshold
      or increase(loki_ingester_wal_disk_full_failures_total{job="loki"}[10m]) > 0
      or increase(loki_ingester_wal_corruptions_total{job="loki"}[10m]) > 0
      or loki_ingester_wal_corruptions_total{job="loki"} > 0 unless loki_ingester_wal_corruptions_total offset 2m
      unless on (cluster, job, instance) security:target_unobserved:info
    keep_firing_for: 10m
    labels: {severity: critical, component: loki}
    annotations:
      summary: Loki on {{ $labels.instance }} cannot store log lines.
      description: Loki cannot flush chunks, or its write-ahead log (WAL) is full or corrupted. It may confirm lines that it keeps only in memory.
    threshold: {type: number, default: 2, meaning: scrapes with failed flushes in 10 minutes}
    detection_seconds: 20

  - alert: LokiCanaryMissingEntries
    runbook: loki-not-ready
    expr: >-
      increase(loki_canary_missing_entries_total[5m]) > $threshold
      or increase(loki_canary_spot_check_missing_entries_total[5m]) > $threshold
    keep_firing_for: 15m
    labels: {severity: warning, component: loki}
    annotations:
      summary: Loki has lost lines that the canary {{ $labels.instance }} wrote.
      description: loki-canary cannot find some of its own lines in Loki. Other lines are probably missing as well.
    threshold: {type: number, default: 0, meaning: missing lines in 5 minutes}

  - alert: CertificateNotReady
    runbook: certificate-renewal-failing
    expr: certmanager_certificate_ready_status{condition!="True"} == 1
    for: 1m
    keep_firing_for: 30s
    labels: {severity: warning, component: certificates}
    annotations:
      summary: Certificate {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} is not ready.
      description: >-
        cert-manager has not issued a valid certificate that matches this resource.{{ with $labels.issuer_name }} Its issuer is {{ . }}.{{ end }}
    per: [name]

  # Without a certificate in the Secret, the expiry and renewal times are 0, and no other alert can fire. A new Certificate has
  # 15 minutes for its first issuance. The match ignores `instance`, which changes when cert-manager restarts.
  - alert: CertificateNotReady
    runbook: certificate-renewal-failing
    expr: >-
      certmanager_certificate_expiration_timestamp_seconds == 0
      and on (cluster, namespace, exported_namespace, name) last_over_time(certmanager_certificate_expiration_timestamp_seconds[1h] offset 15m)
    for: 1m
    keep_firing_for: 30s
    labels: {severity: critical, component: certificates}
    annotations:
      summary: Certificate {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} has no certificate in its Secret.
      description: >-
        The Secret is missing or invalid, and the issuer{{ with $labels.issuer_name }} {{ . }}{{ end }} has not replaced it. New pods that mount
        the Secret cannot start or cannot serve TLS.
    per: [name]

  # cert-manager reports the planned renewal time, or 0 if there is no certificate yet. For a file, only the lifetime is known.
  # Most tools renew when a third of the lifetime is left.
  - alert: CertificateRenewalFailing
    expr: >-
      time() - (certmanager_certificate_renewal_timestamp_seconds > 0) > 15 * 60
      or (x509_cert_not_after - time()) / (x509_cert_not_after - x509_cert_not_before) < $threshold
      unless ignoring (component) security:ca_expiry:timestamp_seconds
      or increase(spire_server_ca_manager_x509_ca_prepare{status!="OK"}[2m]) > 0
      or increase(spire_server_svid_rotate{status!="OK"}[2m]) > 0
      or increase(spire_agent_agent_svid_rotate{status!="OK"}[2m]) > 0
      or (spire_server_ca_manager_x509_ca_prepare{status!="OK"} > 0 unless spire_server_ca_manager_x509_ca_prepare offset 2m
      or spire_server_svid_rotate{status!="OK"} > 0 unless spire_server_svid_rotate offset 2m
      or spire_agent_agent_svid_rotate{status!="OK"} > 0 unless spire_agent_agent_svid_rotate offset 2m)
      unless on (cluster, job, instance) security:target_unobserved:info
    for: 30s
    keep_firing_for: 30s
    labels: {severity: critical, component: certificates}
    annotations:
      summary: >-
        {{ if $labels.name }}Certificate {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} is not renewed.{{ else if
        $labels.filepath }}Certificate {{ $labels.filepath }} on {{ $labels.instance }} is not renewed.{{ else if
        $labels.secret_name }}Certificate {{ $labels.secret_key }} in the Secret {{ $labels.secret_namespace }}/{{
        $labels.secret_name }} is not renewed.{{ else }}SPIRE on
        {{ $labels.instance }} fails to rotate ({{ $labels.status }}).{{ end }}
      description: >-
        {{ if $labels.name }}Its renewal is overdue by {{ $value | humanizeDuration }}.{{ else if or
        $labels.filepath $labels.secret_name }}Only {{ $value | humanizePercentage }} of its lifetime is left.{{
        else }}It failed to rotate its certificate authority or an SVID in the last two minutes.{{ end }} When the certificate expires,
        connections that use it fail.
    threshold: {type: ratio, default: 0.25, meaning: remaining share of the lifetime of a file or Secret}
    per: [name, status]

  - alert: CertificateExpiring
    runbook: certificate-renewal-failing
    expr: security:certificate_left:seconds < $threshold
    for: 30s
    keep_firing_for: 30s
    labels: {severity: warning, component: certificates}
    annotations:
      summary: >-
        Certificate {{ or $labels.name $labels.filepath $labels.secret_name $labels.instance }} expires in {{ $value | humanizeDuration }}.
      description: >-
        The certificate should have been renewed by now.
        {{ with or $labels.secret_namespace $labels.exported_namespace $labels.namespace }}Namespace {{ . }}. {{ end }}Seen by
        {{ $labels.job }} on {{ $labels.instance }}.
    threshold: {type: duration, default: 14d, meaning: remaining time}
    per: [name]
    needs: &certificate_needs a renewal before its threshold, or the target label short_lived="true" for a short-lived certificate
    unmet_if: &certificate_unmet_if security:endpoint_expiry:timestamp_seconds{short_lived!="true"} - time() > 0 < $threshold

  - alert: CertificateExpiring
    runbook: certificate-renewal-failing
    expr: security:certificate_left:seconds < $threshold
    for: 30s
    keep_firing_for: 30s
    labels: {severity: critical, component: certificates}
    annotations:
      summary: >-
        Certificate {{ or $labels.name $labels.filepath $labels.secret_name $labels.instance }} {{ if lt $value 0.0 }}has expired.{{ else
        }}expires in {{ $value | humanizeDuration }}.{{ end }}
      description: >-
        The certificate should have been renewed by now.
        {{ with or $labels.secret_namespace $labels.exported_namespace $labels.namespace }}Namespace {{ . }}. {{ end }}Seen by
        {{ $labels.job }} on {{ $labels.instance }}.
    threshold: {type: duration, default: 2d, meaning: remaining time}
    per: [name]
    needs: *certificate_needs
    unmet_if: *certificate_unmet_if

  - alert: CertificateAuthorityExpiring
    expr: security:ca_left:seconds < $threshold
    for: 30s
    keep_firing_for: 30s
    labels: {severity: warning, component: certificates}
    annotations:
      summary: >-
        Certificate authority {{ or $labels.name $labels.filepath $labels.secret_name }} expires in {{ $value | humanizeDuration }}.
      description: >-
        Distribute the new CA certificate to every trust store before the new CA signs its first certificate.
        {{ with or $labels.secret_namespace $labels.exported_namespace $labels.namespace }}Namespace {{ . }}. {{ end }}Seen by
        {{ $labels.job }} on {{ $labels.instance }}.
    threshold: {type: duration, default: 90d, meaning: remaining time}
    per: [name]
    needs: &ca_needs a threshold that is shorter than the lifetime of each CA
    unmet_if: &ca_unmet_if >-
      x509_cert_not_after - x509_cert_not_before < 2 * $threshold and ignoring (component) security:ca_left:seconds > 0 < $threshold
      or spire_server_manager_x509_ca_rotate_expiration - time() > 0 < 3600

  # SPIRE's own CA is valid for a day, and is replaced hours before it expires.
  - alert: CertificateAuthorityExpiring
    expr: security:ca_left:seconds < $threshold or spire_server_manager_x509_ca_rotate_expiration - time() < 3600
    for: 30s
    keep_firing_for: 30s
    labels: {severity: critical, component: certificates}
    annotations:
      summary: >-
        Certificate authority {{ or $labels.name $labels.filepath $labels.secret_name $labels.trust_domain_id }} {{ if lt $value 0.0 }}has
        expired.{{ else }}expires in {{ $value | humanizeDuration }}.{{ end }}
      description: >-
        When this CA expires, every certificate that it signed becomes invalid.
        {{ with or $labels.secret_namespace $labels.exported_namespace $labels.namespace }}Namespace {{ . }}. {{ end }}Seen by
        {{ $labels.job }} on {{ $labels.instance }}.
    threshold: {type: duration, default: 14d, meaning: remaining time}
    per: [name]
    needs: *ca_needs
    unmet_if: *ca_unmet_if
