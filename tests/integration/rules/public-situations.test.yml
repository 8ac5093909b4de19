# Tests for promtool: the failures that public rule sets cover. Each test names the public alerts.
# All series are simulated. The label in each query names the situation. A situation that is not listed must not fire.
#
# The sets are kube-prometheus with its mixins, giantswarm/prometheus-rules, samber/awesome-prometheus-alerts and the Loki mixin.
# These alerts differ on purpose:
# - Watchdog needs stored samples. A constant would keep the heartbeat of a server that monitors nothing.
# - PrometheusCompactionFailing fires on the first failure. A full disk is a likely cause, and also stops ingestion.
# - PrometheusSamplesRejected, PrometheusRuleEvaluationFailing, PrometheusRuleEvaluationsMissed, LokiRequestsFailing ignore a single event. A pause of
#   the server can cause one.
# - AlertmanagerDeliveryFailing needs repeated failures. With few notifications, one failure exceeds any share.
# - PrometheusRemoteWriteFailing, LogPipelineRecordsDropped have no minimum share. The data is lost permanently, and can be an audit record.
# - MonitoringTargetDown fires for one target, but only in the jobs of these rules. Each host has its own backups and scans.
# - HostClockSkew ignores small offsets. They do not affect certificates, tokens or backups.
# - FilesystemFillingUp predicts only four hours. One hour of growth says little about a day.
# - FilesystemAlmostFull ignores a disk with 10 GB free. On a large disk, 5% can last for months.
# - AlertmanagerClusterOutOfSync ignores a peer that is down. AlertmanagerDown reports that peer.
# - VaultAutopilotUnhealthy uses only the active node. A former leader keeps exporting its last value.
# - CertificateExpiring waits until the renewal is due. A short-lived certificate would always fire it.
rule_files:
  - ../../../roles/monitoring_rules/files/monitoring-health.rules.yml
evaluation_interval: 10s
tests:

  - name: Down targets (TargetDown, CertManagerDown, JobScrapingFailure)
    interval: 1m
    input_series:
      - {series: 'up{job="node", instance="one-of-many"}', values: '1 1 0x8'}
      - {series: 'up{job="node", instance="healthy"}', values: '1x10'}
      - {series: 'up{instance="never-up", job="cert-manager"}', values: '0x10'}
      - {series: 'up{job="node", instance="recovered"}', values: '0x4 1x5'}
      - {series: 'up{instance="foreign-job", job="shop"}', values: '0x10'}
    promql_expr_test:
      - eval_time: 10m
        expr: group by (instance) (ALERTS{alertname="MonitoringTargetDown", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="one-of-many"}', value: 1}
          - {labels: '{instance="never-up"}', value: 1}

  - name: Exporters that answer without their data (NodeTextFileCollectorScrapeError, NodeExporterCollectorFailed, HostFilesystemDeviceError)
    interval: 1m
    input_series:
      - {series: 'node_textfile_scrape_error{job="node", instance="broken-textfile"}', values: '0 1x4'}
      - {series: 'node_textfile_scrape_error{job="node", instance="good-textfile"}', values: '0x5'}
      - {series: 'node_scrape_collector_success{job="node", instance="no-filesystems", collector="filesystem"}', values: '1 0x4'}
      - {series: 'node_scrape_collector_success{job="node", instance="no-tape-drive", collector="tapestats"}', values: '0x5'}
      - {series: 'node_filesystem_device_error{job="node", instance="unreadable-disk", fstype="xfs", mountpoint="/opt/vault"}', values: '0 1x4'}
      - {series: 'node_filesystem_device_error{job="node", instance="pod-mount", fstype="ext4", mountpoint="/var/lib/kubelet/pods/a"}', values: '1x5'}
    promql_expr_test:
      - eval_time: 5m
        expr: group by (instance) (ALERTS{alertname="MonitoringTargetDown", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="broken-textfile"}', value: 1}
          - {labels: '{instance="no-filesystems"}', value: 1}
          - {labels: '{instance="unreadable-disk"}', value: 1}

  - name: Lost jobs (CertManagerAbsent, PrometheusTargetEmpty)
    interval: 1m
    input_series:
      - {series: 'up{job="node", instance="a"}', values: '1x12'}
      - {series: 'up{instance="b", job="cert-manager"}', values: '1x5 stale'}
    promql_expr_test:
      - eval_time: 12m
        expr: group by (job) (ALERTS{alertname="MonitoringTargetVanished", alertstate="firing"})
        exp_samples:
          - {labels: '{job="cert-manager"}', value: 1}

  - name: Restarts (PrometheusTooManyRestarts, AlertmanagerClusterCrashlooping, LokiRestartingTooOften)
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="loki", instance="every-minute"}', values: '0+60x50'}
      - {series: 'process_start_time_seconds{job="loki", instance="every-7-minutes"}', values: '0x6 420x6 840x6 1260x6 1680x6 2100x6 2520x6 2940x6'}
      - {series: 'process_start_time_seconds{job="loki", instance="two-upgrades"}', values: '0x30 1860x9 2460x9'}
      - {series: 'process_start_time_seconds{job="loki", instance="stable-again"}', values: '0+60x10 600x39'}
    promql_expr_test:
      - eval_time: 50m
        expr: group by (instance) (ALERTS{alertname="MonitoringTargetFlapping", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="every-minute"}', value: 1}
          - {labels: '{instance="every-7-minutes"}', value: 1}

  - name: Servers that are down or unknown (PrometheusJobMissing, AlertmanagerClusterDown, FluentbitDown)
    interval: 1m
    input_series:
      - {series: 'up{job="alertmanager", instance="down"}', values: '1 0x3'}
      - {series: 'up{job="alertmanager", instance="healthy"}', values: '1x4'}
      - {series: 'up{instance="shipper-down", job="fluent-bit"}', values: '1 0x3'}
    promql_expr_test:
      - eval_time: 4m
        expr: group by (alertname) (ALERTS{alertname=~"Watchdog|PrometheusDown|AlertmanagerDown|LogPipelineDown", alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="Watchdog"}', value: 1}
          - {labels: '{alertname="PrometheusDown"}', value: 1}
          - {labels: '{alertname="AlertmanagerDown"}', value: 1}
          - {labels: '{alertname="LogPipelineDown"}', value: 1}

  - name: Rejected reloads (PrometheusBadConfig, AlertmanagerFailedReload)
    interval: 10s
    input_series:
      - {series: 'prometheus_config_last_reload_successful{job="prometheus", instance="rejected"}', values: '1 0x20'}
      - {series: 'prometheus_config_last_reload_successful{job="prometheus", instance="failed-scrape"}', values: '1 0x17 stale 0'}
      - {series: 'prometheus_config_last_reload_successful{job="prometheus", instance="repaired"}', values: '1 0x10 1x9'}
      - {series: 'alertmanager_config_last_reload_successful{instance="alertmanager", job="alertmanager"}', values: '1 0x20'}
    promql_expr_test:
      - eval_time: 200s
        expr: group by (instance) (ALERTS{alertname="MonitoringConfigRejected", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="rejected"}', value: 1}
          - {labels: '{instance="failed-scrape"}', value: 1}
          - {labels: '{instance="alertmanager"}', value: 1}

  - name: Ingestion (PrometheusNotIngestingSamples)
    interval: 10s
    input_series:
      - {series: 'up{job="prometheus", instance="stuck"}', values: '1x20'}
      - {series: 'prometheus_tsdb_head_samples_appended_total{job="prometheus", instance="stuck", type="float"}', values: '0+90x5 450x15'}
      - {series: 'prometheus_tsdb_head_samples_appended_total{job="prometheus", instance="no-histograms", type="float"}', values: '0+90x20'}
      - {series: 'prometheus_tsdb_head_samples_appended_total{job="prometheus", instance="no-histograms", type="histogram"}', values: '0x20'}
    promql_expr_test:
      - eval_time: 200s
        expr: group by (instance) (ALERTS{alertname="PrometheusNotIngesting", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="stuck"}', value: 1}

  - name: Discovery (PrometheusSDRefreshFailure, PrometheusKubernetesListWatchFailures, PrometheusTargetSyncFailure)
    interval: 1m
    input_series:
      - {series: 'prometheus_sd_refresh_failures_total{job="prometheus", instance="every-5-minutes"}', values: '0x1 1x4 2x4 3'}
      - {series: 'prometheus_sd_refresh_failures_total{job="prometheus", instance="failure-then-restart"}', values: '0x3 1x2 0x5'}
      - {series: 'prometheus_sd_kubernetes_failures_total{job="prometheus", instance="forbidden-watch"}', values: '0+4x12'}
      - {series: 'prometheus_target_sync_failed_total{job="prometheus", instance="invalid-target"}', values: '0x5 1x6'}
    promql_expr_test:
      - eval_time: 12m
        expr: group by (instance) (count_over_time(ALERTS{alertname="PrometheusDiscoveryFailing", alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{instance="every-5-minutes"}', value: 1}
          - {labels: '{instance="forbidden-watch"}', value: 1}
          - {labels: '{instance="invalid-target"}', value: 1}

  - name: Rule failures (PrometheusRuleFailures)
    interval: 1m
    input_series:
      - {series: 'prometheus_rule_evaluation_failures_total{job="prometheus", instance="every-minute"}', values: '0+1x18'}
      - {series: 'prometheus_rule_evaluation_failures_total{job="prometheus", instance="every-5-minutes"}', values: '0 1x4 2x4 3x4 4x2'}
      - {series: 'prometheus_rule_group_interval_seconds{job="prometheus", instance="every-5-minutes"}', values: '300x18'}
      - {series: 'prometheus_rule_evaluation_failures_total{job="prometheus", instance="once"}', values: '0x15 7x2'}
    promql_expr_test:
      - eval_time: 18m
        expr: group by (instance) (ALERTS{alertname="PrometheusRuleEvaluationFailing", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="every-minute"}', value: 1}
          - {labels: '{instance="every-5-minutes"}', value: 1}

  - name: Slow rule groups (PrometheusMissingRuleEvaluations)
    interval: 1m
    input_series:
      - {series: 'prometheus_rule_group_iterations_missed_total{job="prometheus", instance="slow"}', values: '0+2x6'}
      - {series: 'prometheus_rule_group_iterations_missed_total{job="prometheus", instance="once"}', values: '0x2 9x3'}
    promql_expr_test:
      - eval_time: 6m
        expr: group by (instance) (count_over_time(ALERTS{alertname="PrometheusRuleEvaluationsMissed", alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{instance="slow"}', value: 1}

  - name: WAL corruption, which Prometheus finds at its start (PrometheusTsdbWalCorruptions)
    interval: 1m
    input_series:
      - {series: 'prometheus_tsdb_wal_corruptions_total{job="prometheus", instance="quick-restart"}', values: '0x17 _ 1x2'}
      - {series: 'prometheus_tsdb_wal_corruptions_total{job="prometheus", instance="long-outage"}', values: '0 stale _x17 1x2'}
      - {series: 'process_start_time_seconds{job="prometheus", instance="long-outage"}', values: '0 stale _x17 1100x2'}
      - {series: 'prometheus_tsdb_wal_corruptions_total{job="prometheus", instance="long-ago"}', values: '1x21'}
      - {series: 'process_start_time_seconds{job="prometheus", instance="long-ago"}', values: '-90000x21'}
    promql_expr_test:
      - eval_time: 21m
        expr: group by (instance) (count_over_time(ALERTS{alertname="PrometheusStorageFailing", alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{instance="quick-restart"}', value: 1}
          - {labels: '{instance="long-outage"}', value: 1}

  - name: Compaction (PrometheusTSDBCompactionsFailing, PrometheusTSDBReloadsFailing, and the truncation and checkpoint alerts)
    interval: 1m
    input_series:
      - {series: 'prometheus_tsdb_compactions_failed_total{job="prometheus", instance="compaction"}', values: '0 0 1 1'}
      - {series: 'prometheus_tsdb_reloads_failures_total{job="prometheus", instance="reload"}', values: '0 0 1 1'}
      - {series: 'prometheus_tsdb_head_truncations_failed_total{job="prometheus", instance="head"}', values: '0 0 1 1'}
      - {series: 'prometheus_tsdb_wal_truncations_failed_total{job="prometheus", instance="wal"}', values: '0 0 1 1'}
      - {series: 'prometheus_tsdb_checkpoint_creations_failed_total{job="prometheus", instance="checkpoint"}', values: '0 0 1 1'}
      - {series: 'prometheus_tsdb_compactions_failed_total{job="prometheus", instance="restart"}', values: '4 4 0 0'}
    promql_expr_test:
      - eval_time: 3m
        expr: group by (instance) (ALERTS{alertname="PrometheusCompactionFailing", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="compaction"}', value: 1}
          - {labels: '{instance="reload"}', value: 1}
          - {labels: '{instance="head"}', value: 1}
          - {labels: '{instance="wal"}', value: 1}
          - {labels: '{instance="checkpoint"}', value: 1}

  - name: Rejected samples (PrometheusDuplicateTimestamps, PrometheusOutOfOrderTimestamps)
    interval: 1m
    input_series:
      - {series: 'prometheus_target_scrapes_sample_duplicate_timestamp_total{job="prometheus", instance="duplicates"}', values: '0+6x5'}
      - {series: 'prometheus_target_scrapes_sample_out_of_order_total{job="prometheus", instance="out-of-order"}', values: '0+1x5'}
      - {series: 'prometheus_target_scrapes_sample_out_of_order_total{job="prometheus", instance="one-burst"}', values: '0 80x4'}
    promql_expr_test:
      - eval_time: 5m
        expr: group by (instance) (count_over_time(ALERTS{alertname="PrometheusSamplesRejected", alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{instance="duplicates"}', value: 1}
          - {labels: '{instance="out-of-order"}', value: 1}

  - name: Remote write (PrometheusRemoteStorageFailures, PrometheusRemoteWriteBehind, MetricForwardingErrors)
    interval: 1m
    input_series:
      - {series: 'prometheus_remote_storage_samples_failed_total{job="prometheus", instance="rejects-few", remote_name="a"}', values: '0+3x6'}
      - {series: 'prometheus_remote_storage_highest_timestamp_in_seconds{job="prometheus", instance="never-sent"}', values: '0+60x6'}
      - {series: 'prometheus_remote_storage_samples_pending{job="prometheus", instance="never-sent", remote_name="a"}', values: '900x6'}
      - {series: 'prometheus_remote_storage_highest_timestamp_in_seconds{job="prometheus", instance="healthy"}', values: '0+60x6'}
      - {series: 'prometheus_remote_storage_samples_pending{job="prometheus", instance="healthy", remote_name="a"}', values: '900x6'}
      - {series: 'prometheus_remote_storage_queue_highest_sent_timestamp_seconds{job="prometheus", instance="healthy", remote_name="a"}', values: '0+60x6'}
      - {series: 'prometheus_remote_storage_queue_highest_timestamp_seconds{job="prometheus", instance="v3-behind", remote_name="a"}', values: '0+60x6'}
      - {series: 'prometheus_remote_storage_queue_highest_sent_timestamp_seconds{job="prometheus", instance="v3-behind", remote_name="a"}', values: '0+20x6'}
      - {series: 'prometheus_remote_storage_highest_timestamp_in_seconds{job="prometheus", instance="v3-filtered"}', values: '0+60x6'}
      - {series: 'prometheus_remote_storage_queue_highest_timestamp_seconds{job="prometheus", instance="v3-filtered", remote_name="a"}', values: '1x6'}
      - {series: 'prometheus_remote_storage_queue_highest_sent_timestamp_seconds{job="prometheus", instance="v3-filtered", remote_name="a"}', values: '1x6'}
    promql_expr_test:
      - eval_time: 6m
        expr: group by (instance) (count_over_time(ALERTS{alertname="PrometheusRemoteWriteFailing", alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{instance="rejects-few"}', value: 1}
          - {labels: '{instance="never-sent"}', value: 1}
          - {labels: '{instance="v3-behind"}', value: 1}

  - name: Notifications (PrometheusErrorSendingAlertsToSomeAlertmanagers, PrometheusNotConnectedToAlertmanagers)
    interval: 10s
    input_series:
      - {series: 'prometheus_notifications_errors_total{job="prometheus", instance="one-of-two", alertmanager="a"}', values: '0+1x20'}
      - {series: 'prometheus_notifications_errors_total{job="prometheus", instance="one-of-two", alertmanager="b"}', values: '0x20'}
      - {series: 'prometheus_notifications_errors_total{job="prometheus", instance="error-then-restart", alertmanager="a"}', values: '0x5 1x5 0x8'}
      - {series: 'prometheus_notifications_dropped_total{job="prometheus", instance="queue-full"}', values: '0+30x20'}
      - {series: 'prometheus_notifications_alertmanagers_discovered{job="prometheus", instance="none-and-failed-scrape"}', values: '0x18 stale 0'}
      - {series: 'prometheus_notifications_alertmanagers_discovered{job="prometheus", instance="starting"}', values: '_x19 0 2'}
    promql_expr_test:
      - eval_time: 200s
        expr: group by (instance) (ALERTS{alertname="PrometheusNotificationsFailing", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="one-of-two"}', value: 1}
          - {labels: '{instance="queue-full"}', value: 1}
          - {labels: '{instance="none-and-failed-scrape"}', value: 1}

  - name: Alertmanager clusters (AlertmanagerMembersInconsistent, AlertmanagerConfigInconsistent, AlertmanagerClusterFailedPeers)
    interval: 1m
    input_series:
      - {series: 'up{job="alertmanager", instance="a", cluster="split"}', values: '1x3'}
      - {series: 'up{job="alertmanager", instance="b", cluster="split"}', values: '1x3'}
      - {series: 'alertmanager_cluster_members{job="alertmanager", instance="a", cluster="split"}', values: '2 1x2'}
      - {series: 'alertmanager_cluster_members{job="alertmanager", instance="b", cluster="split"}', values: '2 1x2'}
      - {series: 'alertmanager_config_hash{job="alertmanager", instance="a", cluster="two-configs"}', values: '7x3'}
      - {series: 'alertmanager_config_hash{job="alertmanager", instance="b", cluster="two-configs"}', values: '7 8x2'}
      - {series: 'up{job="alertmanager", instance="a", cluster="peer-down"}', values: '1x3'}
      - {series: 'up{job="alertmanager", instance="b", cluster="peer-down"}', values: '1 0x2'}
      - {series: 'alertmanager_cluster_members{job="alertmanager", instance="a", cluster="peer-down"}', values: '2 1x2'}
    promql_expr_test:
      - eval_time: 3m
        expr: group by (cluster) (ALERTS{alertname="AlertmanagerClusterOutOfSync", alertstate="firing"})
        exp_samples:
          - {labels: '{cluster="split"}', value: 1}
          - {labels: '{cluster="two-configs"}', value: 1}

  - name: Receivers (AlertmanagerFailedToSendAlerts)
    interval: 1m
    input_series:
      - {series: 'alertmanager_notifications_failed_total{job="alertmanager", instance="rejected", integration="slack", reason="clientError"}', values: '0+1x4'}
      - {series: 'alertmanager_notifications_failed_total{job="alertmanager", instance="once", integration="slack", reason="other"}', values: '0 1x3'}
    promql_expr_test:
      - eval_time: 4m
        expr: group by (instance) (count_over_time(ALERTS{alertname="AlertmanagerDeliveryFailing", alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{instance="rejected"}', value: 1}

  - name: Clocks (NodeClockSkewDetected, ClockOutOfSync)
    interval: 1m
    input_series:
      - {series: 'node_time_seconds{job="node", instance="behind"}', values: '-75+60x3'}
      - {series: 'node_time_seconds{job="node", instance="ahead"}', values: '75+60x3'}
      - {series: 'node_timex_offset_seconds{job="node", instance="large-offset"}', values: '-20x3'}
      - {series: 'node_timex_offset_seconds{job="node", instance="small-offset"}', values: '0.2x3'}
    promql_expr_test:
      - eval_time: 3m
        expr: group by (instance) (ALERTS{alertname="HostClockSkew", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="behind"}', value: 1}
          - {labels: '{instance="ahead"}', value: 1}
          - {labels: '{instance="large-offset"}', value: 1}

  - name: Time servers (NodeClockNotSynchronising)
    interval: 1m
    input_series:
      - {series: 'node_timex_sync_status{job="node", instance="lost"}', values: '0x11'}
      - {series: 'node_timex_maxerror_seconds{job="node", instance="lost"}', values: '16x11'}
      - {series: 'node_timex_sync_status{job="node", instance="small-error"}', values: '0x11'}
      - {series: 'node_timex_maxerror_seconds{job="node", instance="small-error"}', values: '0.4x11'}
    promql_expr_test:
      - eval_time: 11m
        expr: group by (instance) (ALERTS{alertname="HostClockNotSynchronized", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="lost"}', value: 1}

  - name: Growth (NodeFilesystemSpaceFillingUp, NodeFilesystemFilesFillingUp)
    interval: 1m
    input_series:
      - {series: 'node_filesystem_avail_bytes{job="node", instance="full-in-2h", mountpoint="/"}', values: '140-1x20'}
      - {series: 'node_filesystem_size_bytes{job="node", instance="full-in-2h", mountpoint="/"}', values: '1000x20'}
      - {series: 'node_filesystem_readonly{job="node", instance="full-in-2h", mountpoint="/"}', values: '0x20'}
      - {series: 'node_filesystem_avail_bytes{job="node", instance="full-in-20h", mountpoint="/"}', values: '120-0.1x20'}
      - {series: 'node_filesystem_size_bytes{job="node", instance="full-in-20h", mountpoint="/"}', values: '1000x20'}
      - {series: 'node_filesystem_readonly{job="node", instance="full-in-20h", mountpoint="/"}', values: '0x20'}
      - {series: 'node_filesystem_files_free{job="node", instance="inodes", mountpoint="/"}', values: '180-1x20'}
      - {series: 'node_filesystem_files{job="node", instance="inodes", mountpoint="/"}', values: '1000x20'}
      - {series: 'node_filesystem_readonly{job="node", instance="inodes", mountpoint="/"}', values: '0x20'}
    promql_expr_test:
      - eval_time: 20m
        expr: group by (instance) (count_over_time(ALERTS{alertname="FilesystemFillingUp", alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{instance="full-in-2h"}', value: 1}
          - {labels: '{instance="inodes"}', value: 1}

  - name: Levels (NodeFilesystemAlmostOutOfSpace, NodeFilesystemAlmostOutOfFiles, KubePersistentVolumeInodesFillingUp)
    interval: 1m
    input_series:
      - {series: 'node_filesystem_avail_bytes{job="node", instance="space", mountpoint="/"}', values: '20x2'}
      - {series: 'node_filesystem_size_bytes{job="node", instance="space", mountpoint="/"}', values: '1000x2'}
      - {series: 'node_filesystem_readonly{job="node", instance="space", mountpoint="/"}', values: '0x2'}
      - {series: 'node_filesystem_avail_bytes{job="node", instance="read-only", mountpoint="/"}', values: '0x2'}
      - {series: 'node_filesystem_size_bytes{job="node", instance="read-only", mountpoint="/"}', values: '1000x2'}
      - {series: 'node_filesystem_readonly{job="node", instance="read-only", mountpoint="/"}', values: '1x2'}
      - {series: 'node_filesystem_avail_bytes{job="node", instance="80-gb-free", mountpoint="/"}', values: '80000000000x2'}
      - {series: 'node_filesystem_size_bytes{job="node", instance="80-gb-free", mountpoint="/"}', values: '2000000000000x2'}
      - {series: 'node_filesystem_readonly{job="node", instance="80-gb-free", mountpoint="/"}', values: '0x2'}
      - {series: 'node_filesystem_files_free{job="node", instance="no-inode-table", mountpoint="/"}', values: '0x2'}
      - {series: 'node_filesystem_files{job="node", instance="no-inode-table", mountpoint="/"}', values: '0x2'}
      - {series: 'node_filesystem_readonly{job="node", instance="no-inode-table", mountpoint="/"}', values: '0x2'}
      - {series: 'kubelet_volume_stats_inodes_free{instance="volume-inodes", job="kubelet", persistentvolumeclaim="loki-0"}', values: '10x2'}
      - {series: 'kubelet_volume_stats_inodes{instance="volume-inodes", job="kubelet", persistentvolumeclaim="loki-0"}', values: '1000x2'}
    promql_expr_test:
      - eval_time: 2m
        expr: group by (instance) (ALERTS{alertname="FilesystemAlmostFull", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="space"}', value: 1}
          - {labels: '{instance="volume-inodes"}', value: 1}

  - name: Disks of a log host (LogVolumeSpaceTooLow, DockerVolumeSpaceTooLow)
    interval: 10s
    input_series:
      - {series: 'up{instance="a", job="fluent-bit"}', values: '1x12'}
      - {series: 'fluentbit_input_records_total{instance="a", job="fluent-bit", name="tail.0"}', values: '0+5x12'}
      - {series: 'node_filesystem_avail_bytes{job="node", instance="a", mountpoint="/var/log"}', values: '20x12'}
      - {series: 'node_filesystem_size_bytes{job="node", instance="a", mountpoint="/var/log"}', values: '1000x12'}
      - {series: 'node_filesystem_readonly{job="node", instance="a", mountpoint="/var/log"}', values: '0x12'}
      - {series: 'node_filesystem_avail_bytes{job="node", instance="a", mountpoint="/var/lib/docker"}', values: '20x12'}
      - {series: 'node_filesystem_size_bytes{job="node", instance="a", mountpoint="/var/lib/docker"}', values: '1000x12'}
      - {series: 'node_filesystem_readonly{job="node", instance="a", mountpoint="/var/lib/docker"}', values: '0x12'}
    promql_expr_test:
      - eval_time: 2m
        expr: group by (mountpoint) (ALERTS{alertname=~"FilesystemAlmostFull|LogPipelineDiskLow", alertstate="firing"})
        exp_samples:
          - {labels: '{mountpoint="/var/log"}', value: 1}
          - {labels: '{mountpoint="/var/lib/docker"}', value: 1}

  - name: Vault (VaultSealed, VaultClusterHealth, VaultAutopilotUnhealthy, VaultAuditLogWriteFailures)
    interval: 1m
    input_series:
      - {series: 'up{job="vault", instance="a", cluster="sealed"}', values: '1x4'}
      - {series: 'vault_core_unsealed{job="vault", instance="a", cluster="sealed"}', values: '1 0x3'}
      - {series: 'up{job="vault", instance="b", cluster="sealed"}', values: '1x4'}
      - {series: 'vault_core_active{job="vault", instance="b", cluster="sealed"}', values: '1x4'}
      - {series: 'up{job="vault", instance="a", cluster="no-leader"}', values: '1x4'}
      - {series: 'vault_core_active{job="vault", instance="a", cluster="no-leader"}', values: '1 0x3'}
      - {series: 'up{job="vault", instance="a", cluster="unhealthy"}', values: '1x4'}
      - {series: 'vault_core_active{job="vault", instance="a", cluster="unhealthy"}', values: '1x4'}
      - {series: 'vault_autopilot_healthy{job="vault", instance="a", cluster="unhealthy"}', values: '1 0x3'}
      - {series: 'vault_autopilot_healthy{job="vault", instance="a", cluster="former-leader"}', values: '0x4'}
      - {series: 'vault_audit_log_response_failure{job="vault", instance="a", cluster="audit"}', values: '0+2x4'}
    promql_expr_test:
      - eval_time: 4m
        expr: group by (cluster) (ALERTS{alertname=~"VaultSealed|VaultNoLeader|VaultAutopilotUnhealthy|VaultAuditFailing", alertstate="firing"})
        exp_samples:
          - {labels: '{cluster="sealed"}', value: 1}
          - {labels: '{cluster="no-leader"}', value: 1}
          - {labels: '{cluster="unhealthy"}', value: 1}
          - {labels: '{cluster="audit"}', value: 1}

  - name: Dropped records (FluentbitDropRatio)
    interval: 1m
    input_series:
      - {series: 'fluentbit_output_dropped_records_total{job="fluent-bit", instance="many", name="primary"}', values: '0+70x3'}
      - {series: 'fluentbit_output_dropped_records_total{job="fluent-bit", instance="one", name="primary"}', values: '0 0 1 1'}
      - {series: 'fluentbit_output_dropped_records_total{job="fluent-bit", instance="restart", name="primary"}', values: '9 9 0 0'}
    promql_expr_test:
      - eval_time: 3m
        expr: group by (instance) (ALERTS{alertname="LogPipelineRecordsDropped", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="many"}', value: 1}
          - {labels: '{instance="one"}', value: 1}

  - name: Loki requests (LokiRequestErrors). A querier that stops ends its stream to the scheduler.
    interval: 10s
    input_series:
      - {series: 'loki_request_duration_seconds_count{job="loki", instance="a", route="fifth-fails", status_code="204"}', values: '0+8x12'}
      - {series: 'loki_request_duration_seconds_count{job="loki", instance="a", route="fifth-fails", status_code="503"}', values: '0+2x12'}
      - {series: 'loki_request_duration_seconds_count{job="loki", instance="a", route="all-fail", status_code="500"}', values: '0+2x12'}
      - {series: 'loki_request_duration_seconds_count{job="loki", instance="a", route="few-fail", status_code="204"}', values: '0+95x12'}
      - {series: 'loki_request_duration_seconds_count{job="loki", instance="a", route="few-fail", status_code="500"}', values: '0+5x12'}
      - {series: 'loki_request_duration_seconds_count{job="loki", instance="a", route="client-errors", status_code="400"}', values: '0+5x12'}
      - {series: 'loki_request_duration_seconds_count{job="loki", instance="a", route="ready", status_code="503"}', values: '0+1x12'}
      - series: 'loki_request_duration_seconds_count{job="loki", instance="a", route="/schedulerpb.SchedulerForQuerier/QuerierLoop", status_code="error"}'
        values: '0+4x4 16x7'
    promql_expr_test:
      - eval_time: 2m
        expr: group by (route) (count_over_time(ALERTS{alertname="LokiRequestsFailing", alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{route="fifth-fails"}', value: 1}
          - {labels: '{route="all-fail"}', value: 1}

  - name: A restart resets the flush failures of Loki
    interval: 1m
    input_series:
      - {series: 'loki_ingester_chunks_flush_failures_total{job="loki", instance="failing"}', values: '0+3x4'}
      - {series: 'loki_ingester_chunks_flush_failures_total{job="loki", instance="failure-then-restart"}', values: '0 1 1 0 0'}
    promql_expr_test:
      - eval_time: 4m
        expr: group by (instance) (count_over_time(ALERTS{alertname="LokiStorageFailing", alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{instance="failing"}', value: 1}

  - name: Lost lines (LokiMissingLogs)
    interval: 1m
    input_series:
      - {series: 'loki_canary_missing_entries_total{job="loki-canary", instance="losing"}', values: '0+2x24'}
      - {series: 'loki_canary_missing_entries_total{job="loki-canary", instance="recovered"}', values: '0 1 2x22'}
    promql_expr_test:
      - eval_time: 24m
        expr: group by (instance) (ALERTS{alertname="LokiCanaryMissingEntries", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="losing"}', value: 1}

  - name: Readiness (CertManagerCertificateNotReady)
    interval: 1m
    input_series:
      - {series: 'certmanager_certificate_ready_status{job="cert-manager", instance="failed", condition="False"}', values: '1x2'}
      - {series: 'certmanager_certificate_ready_status{job="cert-manager", instance="unknown", condition="Unknown"}', values: '1x2'}
      - {series: 'certmanager_certificate_ready_status{job="cert-manager", instance="ready", condition="True"}', values: '1x2'}
    promql_expr_test:
      - eval_time: 2m
        expr: group by (instance) (ALERTS{alertname="CertificateNotReady", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="failed"}', value: 1}
          - {labels: '{instance="unknown"}', value: 1}

  - name: Expiry (CertManagerCertificateExpiringSoon, BlackboxSslCertificateExpired, CertificateSecretWillExpireInLessThanTwoWeeks)
    interval: 1m
    input_series:
      - {series: 'probe_ssl_earliest_cert_expiry{job="exporter", instance="expired"}', values: '-600x2'}
      - {series: 'probe_ssl_earliest_cert_expiry{job="exporter", instance="12-days"}', values: '1036800x2'}
      - {series: 'probe_ssl_earliest_cert_expiry{job="exporter", instance="18-days"}', values: '1555200x2'}
      - {series: 'probe_ssl_earliest_cert_expiry{job="exporter", instance="renewed"}', values: '86400 7000000x1'}
      - {series: 'certmanager_certificate_expiration_timestamp_seconds{job="exporter", instance="renewal-overdue"}', values: '900000x2'}
      - {series: 'certmanager_certificate_renewal_timestamp_seconds{job="exporter", instance="renewal-overdue"}', values: '-9000x2'}
      - {series: 'certmanager_certificate_expiration_timestamp_seconds{job="exporter", instance="renewal-planned"}', values: '900000x2'}
      - {series: 'certmanager_certificate_renewal_timestamp_seconds{job="exporter", instance="renewal-planned"}', values: '600000x2'}
    promql_expr_test:
      - eval_time: 2m
        expr: group by (instance) (ALERTS{alertname="CertificateExpiring", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="expired"}', value: 1}
          - {labels: '{instance="12-days"}', value: 1}
          - {labels: '{instance="renewal-overdue"}', value: 1}

  - name: The summary names the data that node_exporter cannot read
    interval: 1m
    input_series:
      - {series: 'node_textfile_scrape_error{job="node", instance="a"}', values: '1 1'}
      - {series: 'node_filesystem_device_error{job="node", instance="a", fstype="xfs", mountpoint="/srv"}', values: '1 1'}
    alert_rule_test:
      - eval_time: 1m
        alertname: MonitoringTargetDown
        exp_alerts:
          - exp_labels: {severity: warning, component: prometheus, job: node, instance: a}
            exp_annotations:
              summary: node on a cannot read a metrics file.
              description: >-
                The metrics of this target are missing, so the alerts that use them cannot fire. This affects the alerts for backups, host detection,
                certificates or Vault health, depending on the job node.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/monitoring-target-down.md
          - exp_labels: {severity: warning, component: prometheus, job: node, instance: a, fstype: xfs, mountpoint: /srv}
            exp_annotations:
              summary: node on a reports no data for /srv.
              description: >-
                The metrics of this target are missing, so the alerts that use them cannot fire. This affects the alerts for backups, host detection,
                certificates or Vault health, depending on the job node.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/monitoring-target-down.md
