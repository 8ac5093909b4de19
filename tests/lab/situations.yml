---
# One situation for each alert. lab/situations.py describes the format. promtool tests every situation, the benchmark `alerts`
# replays them on real servers, and docs/reference/alerts.md lists them.
healthy:
  vault: {vault_core_active: 1}
  vault-health: {probe_http_status_code: 200}
  node: {host_detection_last_run_timestamp_seconds: now-60}
  fluent-bit:
    'fluentbit_input_records_total{name="tail.0"}': "+10"
    'fluentbit_output_proc_records_total{name="primary"}': "+10"
    'fluentbit_output_proc_records_total{name="secondary"}': "+10"
situations:
  - alert: PrometheusDown
    fault: The other Prometheus stops
    near_miss: Two scrapes fail
    budget: 60
    job: prometheus
    series:
      up: [1, 0, "0 0 1"]

  - alert: PrometheusNotIngesting
    fault: Prometheus stores no samples
    near_miss: Ingestion pauses for 30 s
    job: prometheus
    series:
      'prometheus_tsdb_head_samples_appended_total{type="float"}': ["+100", "+0", "+0 +0 +0 +100"]

  - alert: PrometheusStorageFailing
    fault: Writes to the WAL fail
    near_miss: No write fails
    job: prometheus
    series:
      prometheus_tsdb_wal_writes_failed_total: ["+0", "+1", "+0"]

  - alert: PrometheusCompactionFailing
    fault: One compaction fails
    near_miss: No compaction fails
    job: prometheus
    series:
      prometheus_tsdb_compactions_failed_total: [0, 1, 0]

  - alert: PrometheusSamplesRejected
    fault: Each scrape has samples that are out of order
    near_miss: One scrape has such samples
    job: prometheus
    series:
      prometheus_target_scrapes_sample_out_of_order_total: ["+0", "+1", "+1 +0"]

  - alert: PrometheusRemoteWriteFailing
    fault: The remote storage stops accepting samples
    near_miss: The remote storage is 20 s behind
    job: prometheus
    series:
      prometheus_remote_storage_highest_timestamp_in_seconds: "now+0"
      'prometheus_remote_storage_queue_highest_sent_timestamp_seconds{remote_name="a"}': ["now-5", "fault-5", "now-20"]

  - alert: PrometheusDiscoveryFailing
    fault: Service discovery keeps failing
    near_miss: One refresh fails
    job: prometheus
    series:
      'prometheus_sd_refresh_failures_total{mechanism="dns"}': ["+0", "+0.1 +0 +0 ...", "+0.1 +0"]

  - alert: PrometheusRuleEvaluationFailing
    fault: A rule fails in every evaluation
    near_miss: One evaluation fails
    job: prometheus
    series:
      'prometheus_rule_evaluation_failures_total{rule_group="g"}': ["+0", "+1", "+1 +0"]

  - alert: PrometheusRuleEvaluationsMissed
    fault: A rule group takes twice its interval
    near_miss: Prometheus pauses for 25 s
    job: prometheus
    series:
      'prometheus_rule_group_iterations_missed_total{rule_group="g"}': ["+0", "+0.1 +0 ...", "+0.2 +0"]

  - alert: PrometheusNotificationsFailing
    fault: An Alertmanager refuses the alerts of each minute
    near_miss: One notification fails
    job: prometheus
    series:
      'prometheus_notifications_errors_total{alertmanager="a"}': ["+0", "+0.1 +0 +0 +0 +0 +0 ...", "+0.1 +0"]

  - alert: MonitoringConfigRejected
    fault: Prometheus rejects a reload
    near_miss: The next reload succeeds within 20 s
    job: prometheus
    series:
      prometheus_config_last_reload_successful: [1, 0, "0 0 1"]

  - alert: MonitoringTargetDown
    fault: An exporter stops
    near_miss: Three scrapes fail
    job: node
    series:
      up: [1, 0, "0 0 0 1"]

  - alert: MonitoringTargetVanished
    fault: Service discovery loses the last target of a job
    near_miss: A pod is replaced by one with a new address
    job: loki
    series:
      up: [1, null, null]
      'up{instance="host-2"}': [null, null, "~ ~ 1"]

  - alert: MonitoringTargetFlapping
    fault: A service is down for 20 s in every 40 s
    near_miss: A service restarts twice
    job: loki
    series:
      up: [1, "0 0 1 1 ...", "0 1 1 0 1"]

  - alert: HostClockSkew
    fault: A clock jumps by one minute
    near_miss: A clock is off by 3 s
    job: node
    series:
      node_time_seconds: ["now+0", "now+60", "now+3"]

  - alert: HostClockNotSynchronized
    fault: No time server answers
    near_miss: The time server is unreachable for 30 s
    budget: 660
    job: node
    series:
      node_timex_sync_status: [1, 0, "0 0 0 1"]
      node_timex_maxerror_seconds: 16

  - alert: FilesystemFillingUp
    fault: A disk will be full in one hour
    near_miss: One large file is written
    budget: 900
    job: node
    series:
      'node_filesystem_avail_bytes{mountpoint="/"}': [4000000000, "+-1000000", "+-200000000 +0"]
      'node_filesystem_size_bytes{mountpoint="/"}': 10000000000
      'node_filesystem_readonly{mountpoint="/"}': 0

  - alert: FilesystemAlmostFull
    fault: 3% of a disk is free
    near_miss: 8% is free
    job: node
    series:
      'node_filesystem_avail_bytes{mountpoint="/"}': [4000000000, 300000000, 800000000]
      'node_filesystem_size_bytes{mountpoint="/"}': 10000000000
      'node_filesystem_readonly{mountpoint="/"}': 0

  - alert: AlertmanagerDown
    fault: Alertmanager stops
    near_miss: Two scrapes fail
    budget: 60
    job: alertmanager
    series:
      up: [1, 0, "0 0 1"]

  - alert: AlertmanagerClusterOutOfSync
    fault: Two Alertmanagers do not see each other
    near_miss: They rejoin within 30 s
    job: alertmanager
    series:
      alertmanager_cluster_members: [2, 1, "1 1 1 2"]
      'alertmanager_cluster_members{instance="host-2"}': 2

  - alert: AlertmanagerDeliveryFailing
    fault: A receiver refuses every request
    near_miss: One request fails
    job: alertmanager
    series:
      'alertmanager_notification_requests_failed_total{integration="webhook"}': ["+0", "+1", "+0.1 +0"]

  - alert: GrafanaDown
    fault: Grafana stops
    near_miss: Three scrapes fail
    job: grafana
    series:
      up: [1, 0, "0 0 0 1"]

  - alert: VaultDown
    fault: A node stops
    near_miss: Two scrapes fail
    budget: 60
    job: vault
    series:
      up: [1, 0, "0 0 1"]

  - alert: VaultSealed
    fault: A node is sealed
    near_miss: A node unseals within 20 s
    budget: 60
    job: vault
    series:
      vault_core_unsealed: [1, 0, "0 0 1"]

  - alert: VaultNoLeader
    fault: Quorum is lost
    near_miss: An election takes 30 s, and the new leader is no target
    job: vault
    series:
      vault_core_active: [1, 0, 0]
      vault_raft_rpc_appendEntries_count: ["+0", "+0", "+0 +0 +0 +5"]

  - alert: VaultMultipleLeaders
    fault: Two nodes with the same cluster label are active
    near_miss: A failover overlaps for 30 s
    job: vault
    series:
      'vault_core_active{instance="host-2"}': [0, 1, "1 1 1 0"]

  - alert: VaultNodeLost
    fault: A node has lost its data
    near_miss: A node is a standby
    job: vault-health
    series:
      'probe_http_status_code{instance="host-2"}': [429, 501, 429]

  - alert: VaultAutopilotUnhealthy
    fault: A follower stays down
    near_miss: A follower restarts within 30 s
    job: vault
    series:
      vault_autopilot_healthy: [1, 0, "0 0 0 1"]

  - alert: VaultNoFailureTolerance
    fault: One of three voters is lost
    near_miss: One of five voters is lost
    job: vault
    series:
      vault_autopilot_failure_tolerance: [2, 0, 1]

  - alert: VaultAuditFailing
    fault: No audit device accepts requests
    near_miss: The counter appears with the value 0
    job: vault
    series:
      vault_audit_log_request_failure: [null, "+1", 0]

  - alert: LogPipelineDown
    fault: A backend fails while a host logs one line in 3 minutes
    near_miss: The backend accepts these lines
    job: fluent-bit
    series:
      'fluentbit_input_records_total{name="tail.0"}': ["+0", &every-3-minutes "+0.1 +0 +0 +0 +0 +0 +0 +0 +0 +0 +0 +0 +0 +0 +0 +0 +0 +0 ...", *every-3-minutes]
      'fluentbit_output_proc_records_total{name="primary"}': ["+0", "+0", *every-3-minutes]
      'fluentbit_output_proc_records_total{name="secondary"}': ["+0", *every-3-minutes, *every-3-minutes]

  - alert: LogPipelinePrimaryLagging
    fault: The primary backend takes 10% of the lines
    near_miss: It takes 60%
    job: fluent-bit
    series:
      'fluentbit_output_proc_records_total{name="primary"}': ["+10", "+1", "+6"]

  - alert: LogPipelineSecondaryLagging
    fault: The secondary backend takes 10% of the lines
    near_miss: It takes 60%
    job: fluent-bit
    series:
      'fluentbit_output_proc_records_total{name="secondary"}': ["+10", "+1", "+6"]

  - alert: LogPipelineOutputMissing
    fault: The secondary output is removed
    near_miss: Fluent Bit reloads within 30 s
    job: fluent-bit
    series:
      'fluentbit_output_proc_records_total{name="secondary"}': ["+10", null, "~ ~ ~ +10"]

  - alert: LogPipelineRecordsDropped
    fault: A full queue drops records
    near_miss: No record is dropped
    job: fluent-bit
    series:
      'fluentbit_output_dropped_records_total{name="primary"}': ["+0", "+1", "+0"]

  - alert: LogPipelineInputStalled
    fault: Fluent Bit cannot store records
    near_miss: It stalls for 30 s
    job: fluent-bit
    series:
      'fluentbit_input_records_total{name="heartbeat"}': ["+0.2", "+0", "+0 +0 +0 +0.2"]

  - alert: LogPipelineInputSilent
    fault: A busy input stops
    near_miss: A quiet input gets one burst of lines
    budget: 3720
    job: fluent-bit
    series:
      'fluentbit_input_records_total{name="tail.1"}': ["+0.1", "+0", "+0.1"]
      'fluentbit_input_records_total{name="tail.2"}': ["+0", "+0", "+5 +0"]

  - alert: LogPipelineFileUnread
    fault: Fluent Bit cannot open the audit file
    near_miss: The audit file is quiet
    job: node
    series:
      'log_pipeline_unread_files{name="vault_audit.1"}': [0, 1, 0]

  - alert: LogPipelineQueueFilling
    fault: A queue is 80% full
    near_miss: It is 70% full
    job: fluent-bit
    series:
      'fluentbit_output_chunk_available_capacity_percent{name="primary"}': [100, 20, 30]

  - alert: LogPipelineDiskLow
    fault: 8% of the disk of a log host is free
    near_miss: 12% is free
    job: fluent-bit
    series:
      'node_filesystem_avail_bytes{job="node",mountpoint="/"}': [4000000000, 800000000, 1200000000]
      'node_filesystem_size_bytes{job="node",mountpoint="/"}': 10000000000
      'node_filesystem_readonly{job="node",mountpoint="/"}': 0

  - alert: LogPipelineDiskFull
    fault: The disk of a log host is full
    near_miss: 100 MB are free
    job: fluent-bit
    series:
      'node_filesystem_avail_bytes{job="node",mountpoint="/"}': [4000000000, 0, 100000000]
      'node_filesystem_size_bytes{job="node",mountpoint="/"}': 10000000000
      'node_filesystem_readonly{job="node",mountpoint="/"}': 0

  - alert: LogPipelineRetrying
    fault: A backend keeps refusing some records
    near_miss: It refuses one request
    budget: 1920
    job: fluent-bit
    series:
      'fluentbit_output_retries_total{name="primary"}': ["+0", "+1", "+1 +0"]

  - alert: LogPipelineUploadFailing
    fault: Uploads to S3 fail
    near_miss: No upload fails
    job: fluent-bit
    series:
      'fluentbit_output_errors_total{name="s3"}': ["+0", "+1", "+0"]

  - alert: LogPipelineDeadLetters
    fault: The dead-letter queue has records
    near_miss: The queue is empty
    job: node
    series:
      'log_dead_letters_bytes{name="primary"}': [0, 4096, 0]

  - alert: LogPipelineDeadLetterLimit
    fault: The timer has not run for 10 minutes
    near_miss: It ran 2 minutes ago
    job: node
    series:
      log_dead_letters_last_run_timestamp_seconds: ["now-30", "now-601", "now-120"]

  - alert: LokiNotReady
    fault: Loki stops
    near_miss: Three scrapes fail
    job: loki
    series:
      up: [1, 0, "0 0 0 1"]

  - alert: LokiRequestsFailing
    fault: A third of the pushes fail
    near_miss: 2% fail
    job: loki
    series:
      'loki_request_duration_seconds_count{route="loki_api_v1_push",status_code="204"}': "+2"
      'loki_request_duration_seconds_count{route="loki_api_v1_push",status_code="500"}': [null, "+1", "+0.04"]

  - alert: LokiDiscardingSamples
    fault: Loki discards lines every 3 minutes
    near_miss: Loki discards no line
    job: loki
    series:
      'loki_discarded_samples_total{reason="line_too_long"}': [null, *every-3-minutes, null]

  - alert: LokiStorageFailing
    fault: The object store refuses chunks
    near_miss: One flush fails
    job: loki
    series:
      loki_ingester_chunks_flush_failures_total: ["+0", "+1", "+1 +0"]

  - alert: LokiCanaryMissingEntries
    fault: loki-canary misses a line every 3 minutes
    near_miss: It finds every line
    job: loki-canary
    series:
      loki_canary_missing_entries_total: ["+0", *every-3-minutes, "+0"]

  - alert: CertificateNotReady
    fault: cert-manager cannot issue a certificate
    near_miss: The issuance takes 30 s
    job: cert-manager
    series:
      'certmanager_certificate_ready_status{name="shop",condition="False"}': [0, 1, "1 1 1 0"]

  - alert: CertificateRenewalFailing
    fault: A fifth of the lifetime of a certificate file is left
    near_miss: A third is left
    job: x509-certificate-exporter
    series:
      'x509_cert_not_after{filepath="/etc/tls/shop.pem"}': ["fault+8000000", "fault+2000000", "fault+4000000"]
      'x509_cert_not_before{filepath="/etc/tls/shop.pem"}': "fault-8000000"

  - alert: CertificateExpiring
    fault: www.example.ca.crt expires in 13 days
    near_miss: It expires in 15 days
    job: x509-certificate-exporter
    series:
      'x509_cert_not_after{filepath="/etc/tls/www.example.ca.crt"}': ["fault+2000000", "fault+1123200", "fault+1296000"]
      'x509_cert_not_before{filepath="/etc/tls/www.example.ca.crt"}': "fault-5000000"

  - alert: CertificateAuthorityExpiring
    fault: ca.crt expires in 89 days
    near_miss: www.example.ca.crt expires in 89 days
    job: x509-certificate-exporter
    series:
      'x509_cert_not_after{filepath="/etc/tls/ca.crt"}': ["fault+9000000", "fault+7689600", "fault+9000000"]
      'x509_cert_not_after{filepath="/etc/tls/www.example.ca.crt"}': ["fault+9000000", "fault+9000000", "fault+7689600"]

  - alert: VaultSnapshotStale
    fault: The last snapshot is 26 hours old
    near_miss: It is 25 hours old
    budget: 660
    job: node
    series:
      vault_snapshot_last_success_timestamp_seconds: ["now-60", "now-93601", "now-90000"]

  - alert: VaultSnapshotFailed
    fault: A backup fails
    near_miss: A standby skips the backup
    job: node
    series:
      'vault_snapshot_last_run_result{result="failed"}': [0, 1, 0]
      'vault_snapshot_last_run_result{result="skipped"}': [0, 0, 1]

  - alert: VaultLogArchiveLagging
    fault: The service that archives the Raft log stops
    near_miss: Another node continues after an election
    job: node
    series:
      vault_snapshot_log_rpo_seconds: 10
      'vault_snapshot_log_complete_until_timestamp_seconds{destination="s3"}': ["now-5", "fault-5", "fault-5"]
      'vault_snapshot_log_complete_until_timestamp_seconds{destination="s3",instance="next"}': [~, ~, "~ ~ ~ ~ now-5"]

  - alert: VaultLogArchiveUntrusted
    fault: The log archive fails its proof
    near_miss: The last proof is 25 hours old
    job: node
    series:
      'vault_snapshot_log_trusted{destination="s3"}': [1, 0, 1]
      'vault_snapshot_log_last_proof_timestamp_seconds{destination="s3"}': "now-90000"

  - alert: VaultLogArchiveNodeUnready
    fault: A standby has a log that the agent cannot read
    near_miss: The agent has read the log half a minute ago
    job: node
    budget: 300
    series:
      vault_snapshot_log_readable_timestamp_seconds: ["now-1", "fault-1", "now-30"]

  - alert: VaultStandbySiteLagging
    fault: The standby site reports no current copy
    near_miss: One comparison with the leader fails
    job: node
    series:
      'vault_site_active{instance="a-1"}': 1
      vault_site_active: 0
      vault_site_copy_max_age_seconds: 180
      vault_site_copy_timestamp_seconds: ["now-30", ~, "~ ~ ~ ~ ~ ~ ~ now-30"]

  - alert: VaultEscrowOutdated
    fault: The keys change after the escrow snapshot
    near_miss: The keys stay the same
    job: node
    series:
      vault_snapshot_escrow_outdated: [0, 1, 0]

  - alert: VaultKitOutdated
    fault: Vault is upgraded after the kit was written
    near_miss: The version and the nodes stay the same
    job: node
    series:
      vault_snapshot_kit_outdated: [0, 1, 0]

  - alert: VaultBucketAtRisk
    fault: The bucket's owner adds a rule that expires all objects after 90 days
    near_miss: The bucket keeps the recommended rules
    job: node
    series:
      vault_snapshot_bucket_at_risk: [0, 1, 0]

  - alert: VaultPkiIssuerExpiring
    fault: In 29 days, a role's certificates would outlive their issuer
    near_miss: They would in 31 days
    job: node
    series:
      'vault_pki_issuer_usable_until_timestamp_seconds{mount="pki/",behavior="err"}': ["fault+9000000", "fault+2505600", "fault+2678400"]

  - alert: VaultPkiCrlExpiring
    fault: An overdue CRL expires in one day
    near_miss: Vault will rebuild it
    job: node
    series:
      'vault_pki_crl_next_update_timestamp_seconds{mount="pki/"}': ["fault+259200", "fault+86400", "fault+86400"]
      'vault_pki_crl_overdue{mount="pki/"}': [0, 1, 0]

  - alert: VaultPkiNotSeen
    fault: The backup cannot read a PKI mount
    near_miss: It can
    job: node
    series:
      'vault_pki_read_success{mount="pki/"}': [1, 0, 1]

  - alert: VaultRestoreTestFailed
    fault: A restore test fails
    near_miss: A restore test passes
    job: node
    series:
      'vault_snapshot_restore_result{result="passed"}': [1, 0, 1]
      'vault_snapshot_restore_result{result="failed"}': [0, 1, 0]

  - alert: VaultLeasesGrowing
    fault: A path gains 20,000 leases
    near_miss: A large count is steady
    job: node
    series:
      vault_snapshot_taken_timestamp_seconds: now-5
      'vault_snapshot_leases{lease_path="auth/approle"}': [10, 20010, 9000]
      'vault_snapshot_leases{lease_path="auth/jwt"}': [200000, 200000, 215000]
      'vault_snapshot_taken_timestamp_seconds{instance="host-2"}': now-300
      'vault_snapshot_leases{instance="host-2", lease_path="auth/approle"}': 90000

  - alert: VaultWouldNotStart
    fault: A node would not start again
    near_miss: One check fails
    budget: 1020
    job: node
    series:
      vault_start_check_failed: [0, 1, 1 1 1 0]

  - alert: VaultQuorumWouldNotStart
    fault: Two of three voters would not start again
    near_miss: A voter and a non-voter would not start again
    budget: 1020
    job: node
    series:
      vault_start_check_failed: [0, 1, 1]
      vault_start_check_is_voter: 1
      vault_start_check_voters: 3
      'vault_start_check_failed{instance="host-2"}': [0, 1, 0]
      'vault_start_check_is_voter{instance="host-2"}': 1
      'vault_start_check_failed{instance="host-3"}': 0
      'vault_start_check_is_voter{instance="host-3"}': 1
      'vault_start_check_failed{instance="host-4"}': [0, 0, 1]
      'vault_start_check_is_voter{instance="host-4"}': 0

  - alert: VaultStartInDoubt
    fault: A change leaves the next start of a node open
    near_miss: The node is restarted soon after the change
    budget: 3720
    job: node
    series:
      vault_start_check_in_doubt: [0, 1, 1 1 1 0]

  - alert: VaultStartCheckStale
    fault: The next start was last checked three days ago
    near_miss: It was checked yesterday
    job: node
    series:
      vault_start_check_timestamp_seconds: [now-5, now-259200, now-90000]

  - alert: VaultDiskTooSmall
    fault: The database outgrows a disk
    near_miss: A restore fits
    job: node
    series:
      vault_snapshot_taken_timestamp_seconds: now-5
      vault_snapshot_database_bytes: [100, 1001, 1000]
      'vault_snapshot_taken_timestamp_seconds{instance="host-2"}': now-300
      'vault_snapshot_database_bytes{instance="host-2"}': 5000
      'vault_snapshot_data_free_bytes{instance="host-2"}': 50334648 # 48 MiB + 3000

  - alert: VaultRestoreTestSlow
    fault: A restore test takes 16 minutes
    near_miss: A later one is faster
    job: node
    series:
      vault_snapshot_last_restored_timestamp_seconds: now-5
      vault_snapshot_last_restored_duration_seconds: [60, 960, 900]
      'vault_snapshot_last_restored_timestamp_seconds{instance="host-2"}': now-300
      'vault_snapshot_last_restored_duration_seconds{instance="host-2"}': 960

  - alert: VaultRestoreTestStale
    fault: The last restore test passed eight days ago
    near_miss: It passed seven days ago
    budget: 660
    job: node
    series:
      vault_snapshot_last_restored_timestamp_seconds: ["now-60", "now-691201", "now-604800"]

  - alert: VaultSnapshotDestinationFailed
    fault: An optional destination fails
    near_miss: The whole backup fails
    job: node
    series:
      'vault_snapshot_destination_success{destination="s3"}': [1, 0, 0]
      'vault_snapshot_last_run_result{result="failed"}': [0, 0, 1]

  - alert: VaultAuditDeviceDisabled
    fault: A backup finds that an audit device was disabled
    near_miss: Only a former leader still reports it
    job: node
    series:
      vault_snapshot_taken_timestamp_seconds: now-5
      vault_snapshot_audit_devices_disabled: [0, 1, 0]
      'vault_snapshot_taken_timestamp_seconds{instance="host-2"}': now-300
      'vault_snapshot_audit_devices_disabled{instance="host-2"}': 1

  - alert: VaultSnapshotShrinking
    fault: A snapshot is flagged
    near_miss: No snapshot is flagged
    job: node
    series:
      'vault_snapshot_last_run_result{result="flagged"}': [0, 1, 0]

  - alert: VaultSnapshotMetricsMissing
    fault: The timer has not run for 26 hours
    near_miss: It ran 25 hours ago
    budget: 3660
    job: node
    series:
      vault_snapshot_last_success_timestamp_seconds: "now-60"
      vault_snapshot_last_run_timestamp_seconds: ["now-60", "now-93601", "now-90000"]

  - alert: HostDetectionSilent
    fault: The last scan is 15 minutes old
    near_miss: It is 11 minutes old
    job: node
    series:
      host_detection_last_run_timestamp_seconds: ["now-60", "now-901", "now-660"]

  - alert: HostDetectionMissing
    fault: The metrics file is removed
    near_miss: It is missing for 30 s
    budget: 960
    job: node
    series:
      host_detection_last_run_timestamp_seconds: ["now-60", null, "~ ~ ~ now-60"]

  - alert: HostDetectionFailed
    fault: Scans keep failing
    near_miss: The next scan succeeds
    budget: 660
    job: node
    series:
      host_detection_last_run_success: [1, 0, "0 0 0 1"]

  - alert: HostDetectionFinding
    fault: A scan has a critical finding
    near_miss: The finding has medium severity
    job: node
    series:
      'host_detection_findings{rule="r",severity="critical"}': [0, 1, 0]
      'host_detection_findings{rule="r",severity="medium"}': [0, 0, 1]

  - alert: HostDetectionBlind
    fault: Scans cannot read a location
    near_miss: The next scan can read it
    budget: 960
    job: node
    series:
      host_detection_blind_spots: [0, 1, "1 1 1 0"]

  - alert: HostDetectionUndelivered
    fault: A webhook rejects a finding
    near_miss: A finding waits for 30 s
    job: node
    series:
      host_detection_delivery_rejected: [0, 1, 0]
      host_detection_delivery_waiting: [0, 0, "1 1 1 0"]

  - alert: HostDetectionRebaselined
    fault: The baseline is replaced
    near_miss: The baseline is unchanged
    job: node
    series:
      host_detection_baseline_timestamp_seconds: ["fault-9000", "fault+0", "fault-9000"]

  - alert: DrillOverdue
    fault: A part last passed 100 days ago
    near_miss: It passed 92 days ago
    job: node
    series:
      'custodes_drill_last_passed_timestamp_seconds{part="vault"}': ["now-60", "now-8640001", "now-7948800"]

  - alert: DrillFindingsOpen
    fault: Findings are open after 60 days
    near_miss: They are open after 59 days
    job: node
    series:
      custodes_drill_open_findings: 2
      custodes_drill_last_run_timestamp_seconds: ["now-60", "now-5184001", "now-5097600"]

  - alert: VaultRequestsFailing
    fault: Every other run of the canary fails
    near_miss: Every run succeeds
    job: node
    series:
      'vault_canary_step_failed{vault="prod",step="login"}': [0, "1 1 1 1 1 1 0 0 0 0 0 0 ...", 0]

  - alert: VaultAuditLogNotDelivered
    fault: The canary finds its audit entry in no backend
    near_miss: One backend has it
    job: node
    series:
      'vault_canary_audit_delivered{vault="prod",backend="primary"}': [1, 0, 1]
      'vault_canary_audit_delivered{vault="prod",backend="secondary"}': [1, 0, 0]

  - alert: VaultAuditLogNotRedundant
    fault: The canary finds its audit entry in only one backend
    near_miss: Both backends have it
    job: node
    series:
      'vault_canary_audit_delivered{vault="prod",backend="primary"}': [1, 1, 1]
      'vault_canary_audit_delivered{vault="prod",backend="secondary"}': [1, 0, 1]

  - alert: VaultAuditLogRaw
    fault: The canary's audit entry has its token in clear text
    near_miss: The entry has an HMAC
    job: node
    series:
      'vault_canary_audit_log_raw{vault="prod",backend="primary"}': [0, 1, 0]

  - alert: VaultCanarySilent
    fault: The canary stops running
    near_miss: One run is skipped
    budget: 360
    job: node
    series:
      'vault_canary_last_run_timestamp_seconds{vault="prod"}': ["now-30", "fault+0", "now-120"]
