# Tests for promtool: each alert fires with the expected annotations, not before its time, and resolves. A missed scrape, a
# restart of 20 s or a standby does not fire an alert. Each expected alert is checked within ten seconds of its start.
rule_files:
  - ../../../roles/monitoring_rules/files/monitoring-health.rules.yml
evaluation_interval: 10s
tests:

  - name: 'No alert fires without a fault: a standby, a former leader''s last values, a primary that catches up, short-lived certificates'
    interval: 10s
    input_series:
      - {series: 'up{job="prometheus", instance="prometheus-1"}', values: 1x119}
      - {series: 'up{job="alertmanager", instance="alertmanager-1"}', values: 1x119}
      - {series: 'up{job="vault", instance="vault-1"}', values: 1x119}
      - {series: 'up{job="fluent-bit", instance="fluent-bit-1"}', values: 1x119}
      - {series: 'up{job="loki", instance="loki-1"}', values: 1x119}
      - {series: 'up{job="node", instance="node-1"}', values: 1x119}
      - {series: 'up{job="vault", instance="vault-2"}', values: 1x119}
      - {series: 'up{job="prometheus", instance="prometheus-2"}', values: 1x119}
      - {series: 'up{job="alertmanager", instance="alertmanager-2"}', values: 1x119}
      - {series: 'vault_core_active{job="vault", instance="vault-1", exported_cluster="v"}', values: 1x119}
      - {series: 'vault_core_active{job="vault", instance="vault-2", exported_cluster="v"}', values: '0x119'}
      - {series: 'vault_core_unsealed{job="vault", instance="vault-1"}', values: 1x119}
      - {series: 'vault_autopilot_healthy{job="vault", instance="vault-1"}', values: 1x119}
      - {series: 'vault_autopilot_failure_tolerance{job="vault", instance="vault-1"}', values: 1x119}
      - {series: 'vault_autopilot_healthy{job="vault", instance="vault-2"}', values: '0x119'}
      - {series: 'vault_autopilot_failure_tolerance{job="vault", instance="vault-2"}', values: '0x119'}
      - {series: 'probe_http_status_code{job="vault-health", instance="vault-1"}', values: 200x119}
      - {series: 'probe_http_status_code{job="vault-health", instance="vault-2"}', values: 429x119}
      - {series: 'probe_success{job="vault-health", instance="vault-2"}', values: '0x119'}
      - {series: 'probe_success{job="loki-ready", instance="loki-1"}', values: 1x119}
      - {series: 'alertmanager_cluster_members{job="alertmanager", instance="alertmanager-1"}', values: 2x119}
      - {series: 'alertmanager_cluster_members{job="alertmanager", instance="alertmanager-2"}', values: 2x119}
      - {series: 'alertmanager_config_hash{job="alertmanager", instance="alertmanager-1"}', values: 7x119}
      - {series: 'alertmanager_config_hash{job="alertmanager", instance="alertmanager-2"}', values: 7x119}
      - series: alertmanager_config_last_reload_successful{job="alertmanager", instance="alertmanager-1"}
        values: 1x119
      - series: prometheus_config_last_reload_successful{job="prometheus", instance="prometheus-1"}
        values: 1x119
      - series: prometheus_notifications_alertmanagers_discovered{job="prometheus", instance="prometheus-1"}
        values: 2x119
      - series: prometheus_notifications_errors_total{job="prometheus", instance="prometheus-1", alertmanager="http://a"}
        values: 0x39 1x79
      - series: prometheus_rule_evaluation_failures_total{job="prometheus", instance="prometheus-1", rule_group="g"}
        values: 3x119
      - series: prometheus_rule_group_iterations_missed_total{job="prometheus", instance="prometheus-1", rule_group="g"}
        values: '0x119'
      - series: alertmanager_notification_requests_failed_total{job="alertmanager", instance="alertmanager-1", integration="webhook"}
        values: 0x29 1x29 2x59
      - series: fluentbit_input_records_total{job="fluent-bit", instance="fluent-bit-1", name="tail.0"}
        values: 0+100x119
      - series: fluentbit_output_proc_records_total{job="fluent-bit", instance="fluent-bit-1", name="primary"}
        values: 0+100x59 9000+500x59
      - series: fluentbit_output_proc_records_total{job="fluent-bit", instance="fluent-bit-1", name="secondary"}
        values: 0+100x119
      - series: fluentbit_output_proc_records_total{job="fluent-bit", instance="fluent-bit-1", name="local"}
        values: 0+100x119
      - series: fluentbit_output_dropped_records_total{job="fluent-bit", instance="fluent-bit-1", name="primary"}
        values: '0x119'
      - series: certmanager_certificate_expiration_timestamp_seconds{job="cert-manager", instance="cm", namespace="app", name="web"}
        values: 86400x119
      - series: certmanager_certificate_renewal_timestamp_seconds{job="cert-manager", instance="cm", namespace="app", name="web"}
        values: 43200x119
      - series: certmanager_certificate_expiration_timestamp_seconds{job="cert-manager", instance="cm", namespace="app", name="new"}
        values: '0x119'
      - series: certmanager_certificate_renewal_timestamp_seconds{job="cert-manager", instance="cm", namespace="app", name="new"}
        values: '0x119'
      - series: x509_cert_not_after{job="x509-certificate-exporter", instance="h", filepath="/etc/tls/a.pem"}
        values: 864000x119
      - series: x509_cert_not_before{job="x509-certificate-exporter", instance="h", filepath="/etc/tls/a.pem"}
        values: -864000x119
      - series: x509_cert_not_after{job="x509-certificate-exporter", instance="h", filepath="/etc/tls/ca.pem"}
        values: 34560000x119
      - series: x509_cert_not_before{job="x509-certificate-exporter", instance="h", filepath="/etc/tls/ca.pem"}
        values: -345600000x119
      - {series: 'probe_ssl_earliest_cert_expiry{job="https", instance="https://a"}', values: 5184000x119}
      - series: probe_ssl_earliest_cert_expiry{job="https", instance="https://short", short_lived="true"}
        values: 86400x119
      - series: spire_server_ca_manager_x509_ca_prepare{job="spire-server", instance="s", status="OK"}
        values: 0+1x119
      - series: spire_server_manager_x509_ca_rotate_expiration{job="spire-server", instance="s", trust_domain_id="example.org"}
        values: 20000x119
    alert_rule_test:
      - {eval_time: 1m, alertname: PrometheusDown}
      - {eval_time: 5m, alertname: PrometheusDown}
      - {eval_time: 15m, alertname: PrometheusDown}
      - {eval_time: 19m50s, alertname: PrometheusDown}
      - {eval_time: 1m, alertname: MonitoringTargetDown}
      - {eval_time: 5m, alertname: MonitoringTargetDown}
      - {eval_time: 15m, alertname: MonitoringTargetDown}
      - {eval_time: 19m50s, alertname: MonitoringTargetDown}
      - {eval_time: 1m, alertname: MonitoringTargetVanished}
      - {eval_time: 5m, alertname: MonitoringTargetVanished}
      - {eval_time: 15m, alertname: MonitoringTargetVanished}
      - {eval_time: 19m50s, alertname: MonitoringTargetVanished}
      - {eval_time: 1m, alertname: MonitoringConfigRejected}
      - {eval_time: 5m, alertname: MonitoringConfigRejected}
      - {eval_time: 15m, alertname: MonitoringConfigRejected}
      - {eval_time: 19m50s, alertname: MonitoringConfigRejected}
      - {eval_time: 1m, alertname: PrometheusRuleEvaluationFailing}
      - {eval_time: 5m, alertname: PrometheusRuleEvaluationFailing}
      - {eval_time: 15m, alertname: PrometheusRuleEvaluationFailing}
      - {eval_time: 19m50s, alertname: PrometheusRuleEvaluationFailing}
      - {eval_time: 1m, alertname: PrometheusNotificationsFailing}
      - {eval_time: 5m, alertname: PrometheusNotificationsFailing}
      - {eval_time: 15m, alertname: PrometheusNotificationsFailing}
      - {eval_time: 19m50s, alertname: PrometheusNotificationsFailing}
      - {eval_time: 1m, alertname: AlertmanagerDown}
      - {eval_time: 5m, alertname: AlertmanagerDown}
      - {eval_time: 15m, alertname: AlertmanagerDown}
      - {eval_time: 19m50s, alertname: AlertmanagerDown}
      - {eval_time: 1m, alertname: AlertmanagerClusterOutOfSync}
      - {eval_time: 5m, alertname: AlertmanagerClusterOutOfSync}
      - {eval_time: 15m, alertname: AlertmanagerClusterOutOfSync}
      - {eval_time: 19m50s, alertname: AlertmanagerClusterOutOfSync}
      - {eval_time: 1m, alertname: AlertmanagerDeliveryFailing}
      - {eval_time: 5m, alertname: AlertmanagerDeliveryFailing}
      - {eval_time: 15m, alertname: AlertmanagerDeliveryFailing}
      - {eval_time: 19m50s, alertname: AlertmanagerDeliveryFailing}
      - {eval_time: 1m, alertname: VaultDown}
      - {eval_time: 5m, alertname: VaultDown}
      - {eval_time: 15m, alertname: VaultDown}
      - {eval_time: 19m50s, alertname: VaultDown}
      - {eval_time: 1m, alertname: VaultSealed}
      - {eval_time: 5m, alertname: VaultSealed}
      - {eval_time: 15m, alertname: VaultSealed}
      - {eval_time: 19m50s, alertname: VaultSealed}
      - {eval_time: 1m, alertname: VaultNoLeader}
      - {eval_time: 5m, alertname: VaultNoLeader}
      - {eval_time: 15m, alertname: VaultNoLeader}
      - {eval_time: 19m50s, alertname: VaultNoLeader}
      - {eval_time: 1m, alertname: VaultNodeLost}
      - {eval_time: 5m, alertname: VaultNodeLost}
      - {eval_time: 15m, alertname: VaultNodeLost}
      - {eval_time: 19m50s, alertname: VaultNodeLost}
      - {eval_time: 1m, alertname: VaultAutopilotUnhealthy}
      - {eval_time: 5m, alertname: VaultAutopilotUnhealthy}
      - {eval_time: 15m, alertname: VaultAutopilotUnhealthy}
      - {eval_time: 19m50s, alertname: VaultAutopilotUnhealthy}
      - {eval_time: 1m, alertname: VaultNoFailureTolerance}
      - {eval_time: 5m, alertname: VaultNoFailureTolerance}
      - {eval_time: 15m, alertname: VaultNoFailureTolerance}
      - {eval_time: 19m50s, alertname: VaultNoFailureTolerance}
      - {eval_time: 1m, alertname: LogPipelineDown}
      - {eval_time: 5m, alertname: LogPipelineDown}
      - {eval_time: 15m, alertname: LogPipelineDown}
      - {eval_time: 19m50s, alertname: LogPipelineDown}
      - {eval_time: 1m, alertname: LogPipelineOutputMissing}
      - {eval_time: 5m, alertname: LogPipelineOutputMissing}
      - {eval_time: 15m, alertname: LogPipelineOutputMissing}
      - {eval_time: 19m50s, alertname: LogPipelineOutputMissing}
      - {eval_time: 1m, alertname: LogPipelineRecordsDropped}
      - {eval_time: 5m, alertname: LogPipelineRecordsDropped}
      - {eval_time: 15m, alertname: LogPipelineRecordsDropped}
      - {eval_time: 19m50s, alertname: LogPipelineRecordsDropped}
      - {eval_time: 1m, alertname: LogPipelineSecondaryLagging}
      - {eval_time: 5m, alertname: LogPipelineSecondaryLagging}
      - {eval_time: 15m, alertname: LogPipelineSecondaryLagging}
      - {eval_time: 19m50s, alertname: LogPipelineSecondaryLagging}
      - {eval_time: 1m, alertname: LokiNotReady}
      - {eval_time: 5m, alertname: LokiNotReady}
      - {eval_time: 15m, alertname: LokiNotReady}
      - {eval_time: 19m50s, alertname: LokiNotReady}
      - {eval_time: 1m, alertname: CertificateRenewalFailing}
      - {eval_time: 5m, alertname: CertificateRenewalFailing}
      - {eval_time: 15m, alertname: CertificateRenewalFailing}
      - {eval_time: 19m50s, alertname: CertificateRenewalFailing}
      - {eval_time: 1m, alertname: CertificateExpiring}
      - {eval_time: 5m, alertname: CertificateExpiring}
      - {eval_time: 15m, alertname: CertificateExpiring}
      - {eval_time: 19m50s, alertname: CertificateExpiring}
      - {eval_time: 1m, alertname: CertificateAuthorityExpiring}
      - {eval_time: 5m, alertname: CertificateAuthorityExpiring}
      - {eval_time: 15m, alertname: CertificateAuthorityExpiring}
      - {eval_time: 19m50s, alertname: CertificateAuthorityExpiring}
      - eval_time: 0s
        alertname: Watchdog
        exp_alerts:
          - exp_labels: {severity: none, component: prometheus}
            exp_annotations:
              description: This alert always fires. Route it to a dead man's switch outside of this infrastructure, which raises an alarm if
                the alert stops arriving.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/alertmanager-down.md
              summary: Prometheus stores samples and evaluates its rules, and Alertmanager delivers alerts.
      - eval_time: 19m
        alertname: Watchdog
        exp_alerts:
          - exp_labels: {severity: none, component: prometheus}
            exp_annotations:
              description: This alert always fires. Route it to a dead man's switch outside of this infrastructure, which raises an alarm if
                the alert stops arriving.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/alertmanager-down.md
              summary: Prometheus stores samples and evaluates its rules, and Alertmanager delivers alerts.

  - name: 'PrometheusDown: fires for an outage and resolves, but not for a missed scrape or a restart'
    interval: 10s
    input_series:
      - {series: 'up{job="prometheus", instance="prometheus-1"}', values: 1x5 0 1x5 0 0 1x4 0x19 1x9}
    alert_rule_test:
      - {eval_time: 1m, alertname: PrometheusDown}
      - {eval_time: 1m10s, alertname: PrometheusDown}
      - {eval_time: 2m10s, alertname: PrometheusDown}
      - {eval_time: 2m20s, alertname: PrometheusDown}
      - {eval_time: 2m30s, alertname: PrometheusDown}
      - {eval_time: 3m20s, alertname: PrometheusDown}
      - {eval_time: 210s, alertname: PrometheusDown}
      - eval_time: 220s
        alertname: PrometheusDown
        exp_alerts:
          - exp_labels: {severity: critical, component: prometheus, job: prometheus, instance: prometheus-1}
            exp_annotations:
              description: The other Prometheus cannot scrape prometheus-1. Targets that only this server scrapes are not
                monitored.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/prometheus-down.md
              summary: Prometheus prometheus-1 is down.
      - eval_time: 390s
        alertname: PrometheusDown
        exp_alerts:
          - exp_labels: {severity: critical, component: prometheus, job: prometheus, instance: prometheus-1}
            exp_annotations:
              description: The other Prometheus cannot scrape prometheus-1. Targets that only this server scrapes are not
                monitored.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/prometheus-down.md
              summary: Prometheus prometheus-1 is down.
      - {eval_time: 400s, alertname: PrometheusDown}

  - name: 'AlertmanagerDown: fires for an outage and resolves, but not for a missed scrape or a restart'
    interval: 10s
    input_series:
      - {series: 'up{job="alertmanager", instance="alertmanager-1"}', values: 1x5 0 1x5 0 0 1x4 0x19 1x9}
    alert_rule_test:
      - {eval_time: 1m, alertname: AlertmanagerDown}
      - {eval_time: 1m10s, alertname: AlertmanagerDown}
      - {eval_time: 2m10s, alertname: AlertmanagerDown}
      - {eval_time: 2m20s, alertname: AlertmanagerDown}
      - {eval_time: 2m30s, alertname: AlertmanagerDown}
      - {eval_time: 3m20s, alertname: AlertmanagerDown}
      - {eval_time: 210s, alertname: AlertmanagerDown}
      - eval_time: 220s
        alertname: AlertmanagerDown
        exp_alerts:
          - exp_labels: {severity: critical, component: alertmanager, job: alertmanager, instance: alertmanager-1}
            exp_annotations:
              description: alertmanager-1 cannot be scraped. If it is the only Alertmanager, no alert is delivered, and
                only the external dead man's switch can report the outage.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/alertmanager-down.md
              summary: Alertmanager alertmanager-1 is down.
      - eval_time: 390s
        alertname: AlertmanagerDown
        exp_alerts:
          - exp_labels: {severity: critical, component: alertmanager, job: alertmanager, instance: alertmanager-1}
            exp_annotations:
              description: alertmanager-1 cannot be scraped. If it is the only Alertmanager, no alert is delivered, and
                only the external dead man's switch can report the outage.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/alertmanager-down.md
              summary: Alertmanager alertmanager-1 is down.
      - {eval_time: 400s, alertname: AlertmanagerDown}

  - name: 'VaultDown: fires for an outage and resolves, but not for a missed scrape or a restart'
    interval: 10s
    input_series:
      - {series: 'up{job="vault", instance="vault-1"}', values: 1x5 0 1x5 0 0 1x4 0x19 1x9}
    alert_rule_test:
      - {eval_time: 1m, alertname: VaultDown}
      - {eval_time: 1m10s, alertname: VaultDown}
      - {eval_time: 2m10s, alertname: VaultDown}
      - {eval_time: 2m20s, alertname: VaultDown}
      - {eval_time: 2m30s, alertname: VaultDown}
      - {eval_time: 3m20s, alertname: VaultDown}
      - {eval_time: 210s, alertname: VaultDown}
      - eval_time: 220s
        alertname: VaultDown
        exp_alerts:
          - exp_labels: {severity: critical, component: vault, job: vault, instance: vault-1}
            exp_annotations:
              description: vault-1 answers neither scrapes nor the health probe. If quorum is lost, no client can read or
                renew a secret.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault on vault-1 is down.
      - eval_time: 390s
        alertname: VaultDown
        exp_alerts:
          - exp_labels: {severity: critical, component: vault, job: vault, instance: vault-1}
            exp_annotations:
              description: vault-1 answers neither scrapes nor the health probe. If quorum is lost, no client can read or
                renew a secret.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault on vault-1 is down.
      - {eval_time: 400s, alertname: VaultDown}

  - name: 'LogPipelineDown: fires for an outage and resolves, but not for a missed scrape or a restart'
    interval: 10s
    input_series:
      - {series: 'up{job="fluent-bit", instance="fluent-bit-1"}', values: 1x5 0 1x5 0 0 1x4 0x19 1x9}
    alert_rule_test:
      - {eval_time: 1m, alertname: LogPipelineDown}
      - {eval_time: 1m10s, alertname: LogPipelineDown}
      - {eval_time: 2m10s, alertname: LogPipelineDown}
      - {eval_time: 2m20s, alertname: LogPipelineDown}
      - {eval_time: 2m30s, alertname: LogPipelineDown}
      - {eval_time: 3m20s, alertname: LogPipelineDown}
      - {eval_time: 210s, alertname: LogPipelineDown}
      - eval_time: 220s
        alertname: LogPipelineDown
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: fluent-bit, instance: fluent-bit-1}
            exp_annotations:
              description: No log line leaves fluent-bit-1. Once Fluent Bit runs again, it ships the lines that are in files,
                unless the files were rotated away.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: Fluent Bit on fluent-bit-1 is down.
      - eval_time: 390s
        alertname: LogPipelineDown
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: fluent-bit, instance: fluent-bit-1}
            exp_annotations:
              description: No log line leaves fluent-bit-1. Once Fluent Bit runs again, it ships the lines that are in files,
                unless the files were rotated away.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: Fluent Bit on fluent-bit-1 is down.
      - {eval_time: 400s, alertname: LogPipelineDown}

  - name: 'LogPipelineDown: fires for an additional output that only retries, but not for an idle one or for discarded spans'
    interval: 10s
    input_series:
      - {series: 'up{job="fluent-bit", instance="a"}', values: 1x20}
      - {series: 'fluentbit_input_records_total{job="fluent-bit", instance="a", name="opentelemetry.0"}', values: 0+50x20}
      - {series: 'fluentbit_filter_records_total{job="fluent-bit", instance="a", name="otlp-flatten"}', values: 5x20}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="a", name="primary"}', values: 5x20}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="a", name="idle"}', values: 0x20}
      - {series: 'fluentbit_output_retries_total{job="fluent-bit", instance="a", name="idle"}', values: 0x20}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="a", name="siem"}', values: 0x20}
      - {series: 'fluentbit_output_retries_total{job="fluent-bit", instance="a", name="siem"}', values: 0+1x20}
    alert_rule_test:
      - eval_time: 2m
        alertname: LogPipelineDown
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: fluent-bit, instance: a, name: siem}
            exp_annotations:
              description: Fluent Bit reads records, but this output has delivered none for a minute. The records are queued on disk
                until the queue is full. The other outputs continue.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: The siem log output of a delivers no records.

  - name: 'LokiNotReady: fires for an outage and resolves, but not for a missed scrape or a restart'
    interval: 10s
    input_series:
      - {series: 'up{job="loki", instance="loki-1"}', values: 1x5 0 1x5 0 0 1x4 0x19 1x9}
    alert_rule_test:
      - {eval_time: 1m, alertname: LokiNotReady}
      - {eval_time: 1m10s, alertname: LokiNotReady}
      - {eval_time: 2m10s, alertname: LokiNotReady}
      - {eval_time: 2m20s, alertname: LokiNotReady}
      - {eval_time: 2m30s, alertname: LokiNotReady}
      - {eval_time: 3m20s, alertname: LokiNotReady}
      - {eval_time: 220s, alertname: LokiNotReady}
      - eval_time: 230s
        alertname: LokiNotReady
        exp_alerts:
          - exp_labels: {severity: critical, component: loki, job: loki, instance: loki-1}
            exp_annotations:
              description: loki-1 does not answer, or reports that it is not ready. Fluent Bit queues its records on disk.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/loki-not-ready.md
              summary: Loki on loki-1 is not ready.
      - eval_time: 390s
        alertname: LokiNotReady
        exp_alerts:
          - exp_labels: {severity: critical, component: loki, job: loki, instance: loki-1}
            exp_annotations:
              description: loki-1 does not answer, or reports that it is not ready. Fluent Bit queues its records on disk.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/loki-not-ready.md
              summary: Loki on loki-1 is not ready.
      - {eval_time: 400s, alertname: LokiNotReady}

  - name: 'MonitoringTargetDown: fires for an outage and resolves, but not for a missed scrape or a restart'
    interval: 10s
    input_series:
      - {series: 'up{job="node", instance="node-1"}', values: 1x5 0 1x5 0 0 1x4 0x19 1x9}
    alert_rule_test:
      - {eval_time: 1m, alertname: MonitoringTargetDown}
      - {eval_time: 1m10s, alertname: MonitoringTargetDown}
      - {eval_time: 2m10s, alertname: MonitoringTargetDown}
      - {eval_time: 2m20s, alertname: MonitoringTargetDown}
      - {eval_time: 2m30s, alertname: MonitoringTargetDown}
      - {eval_time: 3m20s, alertname: MonitoringTargetDown}
      - {eval_time: 220s, alertname: MonitoringTargetDown}
      - eval_time: 230s
        alertname: MonitoringTargetDown
        exp_alerts:
          - exp_labels: {severity: warning, component: prometheus, job: node, instance: node-1}
            exp_annotations:
              description: 'The metrics of this target are missing, so the alerts that use them cannot fire. This affects the
                alerts for backups, host detection, certificates or Vault health, depending on the job node.'
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/monitoring-target-down.md
              summary: node on node-1 cannot be scraped.
      - eval_time: 390s
        alertname: MonitoringTargetDown
        exp_alerts:
          - exp_labels: {severity: warning, component: prometheus, job: node, instance: node-1}
            exp_annotations:
              description: 'The metrics of this target are missing, so the alerts that use them cannot fire. This affects the
                alerts for backups, host detection, certificates or Vault health, depending on the job node.'
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/monitoring-target-down.md
              summary: node on node-1 cannot be scraped.
      - {eval_time: 400s, alertname: MonitoringTargetDown}

  - name: 'PrometheusDown: fires if the only target disappears, for longer than the lookback period'
    interval: 10s
    input_series:
      - {series: 'up{job="other", instance="o"}', values: 1x80}
      - {series: 'up{job="prometheus", instance="prometheus-1"}', values: 1x5 stale _x59 1x9}
    alert_rule_test:
      - {eval_time: 1m, alertname: PrometheusDown}
      - {eval_time: 70s, alertname: PrometheusDown}
      - eval_time: 80s
        alertname: PrometheusDown
        exp_alerts:
          - exp_labels: {severity: critical, component: prometheus, job: prometheus}
            exp_annotations:
              description: There is no target in the job prometheus. If Prometheus fails, no alert reports it.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/prometheus-down.md
              summary: No Prometheus is monitored.
      - eval_time: 10m
        alertname: PrometheusDown
        exp_alerts:
          - exp_labels: {severity: critical, component: prometheus, job: prometheus}
            exp_annotations:
              description: There is no target in the job prometheus. If Prometheus fails, no alert reports it.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/prometheus-down.md
              summary: No Prometheus is monitored.
      - {eval_time: 660s, alertname: PrometheusDown}

  - name: 'AlertmanagerDown: fires if the only target disappears, for longer than the lookback period'
    interval: 10s
    input_series:
      - {series: 'up{job="other", instance="o"}', values: 1x80}
      - {series: 'up{job="alertmanager", instance="alertmanager-1"}', values: 1x5 stale _x59 1x9}
    alert_rule_test:
      - {eval_time: 1m, alertname: AlertmanagerDown}
      - {eval_time: 70s, alertname: AlertmanagerDown}
      - eval_time: 80s
        alertname: AlertmanagerDown
        exp_alerts:
          - exp_labels: {severity: critical, component: alertmanager, job: alertmanager}
            exp_annotations:
              description: There is no target in the job alertmanager.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/alertmanager-down.md
              summary: No Alertmanager is monitored.
      - eval_time: 10m
        alertname: AlertmanagerDown
        exp_alerts:
          - exp_labels: {severity: critical, component: alertmanager, job: alertmanager}
            exp_annotations:
              description: There is no target in the job alertmanager.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/alertmanager-down.md
              summary: No Alertmanager is monitored.
      - {eval_time: 660s, alertname: AlertmanagerDown}

  - name: 'VaultDown: fires if the only target disappears, for longer than the lookback period'
    interval: 10s
    input_series:
      - {series: 'up{job="other", instance="o"}', values: 1x1000}
      - {series: 'up{job="vault", instance="vault-1"}', values: 1x5 stale _x59 1x9}
    alert_rule_test:
      - {eval_time: 1m, alertname: VaultDown}
      - {eval_time: 70s, alertname: VaultDown}
      - eval_time: 80s
        alertname: VaultDown
        exp_alerts:
          - exp_labels: {severity: critical, component: vault}
            exp_annotations:
              description: No scrape target for Vault exists. If quorum is lost, no client can read or renew a secret.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: No Vault is monitored.
      - eval_time: 10m
        alertname: VaultDown
        exp_alerts:
          - exp_labels: {severity: critical, component: vault}
            exp_annotations:
              description: No scrape target for Vault exists. If quorum is lost, no client can read or renew a secret.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: No Vault is monitored.
      - {eval_time: 660s, alertname: VaultDown}

  - name: 'LogPipelineDown: fires if the only target disappears, for longer than the lookback period'
    interval: 10s
    input_series:
      - {series: 'up{job="other", instance="o"}', values: 1x80}
      - {series: 'up{job="fluent-bit", instance="fluent-bit-1"}', values: 1x5 stale _x59 1x9}
    alert_rule_test:
      - {eval_time: 1m, alertname: LogPipelineDown}
      - {eval_time: 70s, alertname: LogPipelineDown}
      - eval_time: 80s
        alertname: LogPipelineDown
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: fluent-bit}
            exp_annotations:
              description: There is no target in the job fluent-bit.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: No Fluent Bit is monitored.
      - eval_time: 10m
        alertname: LogPipelineDown
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: fluent-bit}
            exp_annotations:
              description: There is no target in the job fluent-bit.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: No Fluent Bit is monitored.
      - {eval_time: 660s, alertname: LogPipelineDown}

  - name: 'LokiNotReady: fires if the only target disappears, for longer than the lookback period'
    interval: 10s
    input_series:
      - {series: 'up{job="other", instance="o"}', values: 1x1000}
      - {series: 'up{job="loki", instance="loki-1"}', values: 1x5 stale _x59 1x9}
    alert_rule_test:
      - {eval_time: 1m, alertname: LokiNotReady}
      - {eval_time: 80s, alertname: LokiNotReady}
      - eval_time: 90s
        alertname: LokiNotReady
        exp_alerts:
          - exp_labels: {severity: critical, component: loki}
            exp_annotations:
              description: No scrape target for Loki exists.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/loki-not-ready.md
              summary: No Loki is monitored.
      - eval_time: 10m
        alertname: LokiNotReady
        exp_alerts:
          - exp_labels: {severity: critical, component: loki}
            exp_annotations:
              description: No scrape target for Loki exists.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/loki-not-ready.md
              summary: No Loki is monitored.
      - {eval_time: 660s, alertname: LokiNotReady}

  - name: 'VaultDown: fires if the probe gets no answer while metrics still arrive through a proxy'
    interval: 10s
    input_series:
      - series: probe_http_status_code{job="vault-health", instance="vault-1"}
        values: 200x5 0 200x5 0 0 429x4 0x19 429x9
      - {series: 'probe_http_status_code{job="vault-health", instance="vault-2"}', values: 200x59}
      - {series: 'up{job="vault", instance="vault-1"}', values: 1x59}
    alert_rule_test:
      - {eval_time: 1m, alertname: VaultDown}
      - {eval_time: 1m10s, alertname: VaultDown}
      - {eval_time: 2m20s, alertname: VaultDown}
      - {eval_time: 2m30s, alertname: VaultDown}
      - {eval_time: 210s, alertname: VaultDown}
      - eval_time: 220s
        alertname: VaultDown
        exp_alerts:
          - exp_labels: {component: vault, job: vault-health, severity: critical, instance: vault-1}
            exp_annotations:
              description: vault-1 answers neither scrapes nor the health probe. If quorum is lost, no client can read or
                renew a secret.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault on vault-1 is down.
      - eval_time: 390s
        alertname: VaultDown
        exp_alerts:
          - exp_labels: {component: vault, job: vault-health, severity: critical, instance: vault-1}
            exp_annotations:
              description: vault-1 answers neither scrapes nor the health probe. If quorum is lost, no client can read or
                renew a secret.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault on vault-1 is down.
      - {eval_time: 400s, alertname: VaultDown}

  - name: 'VaultSealed: fires if the probe reports a sealed node, but not during a restart with auto-unseal'
    interval: 10s
    input_series:
      - series: probe_http_status_code{job="vault-health", instance="vault-1"}
        values: 200x5 503 200x5 503 503 429x4 503x19 429x9
      - {series: 'probe_http_status_code{job="vault-health", instance="vault-2"}', values: 200x59}
      - {series: 'up{job="vault", instance="vault-1"}', values: 1x59}
    alert_rule_test:
      - {eval_time: 1m, alertname: VaultSealed}
      - {eval_time: 1m10s, alertname: VaultSealed}
      - {eval_time: 2m20s, alertname: VaultSealed}
      - {eval_time: 2m30s, alertname: VaultSealed}
      - {eval_time: 210s, alertname: VaultSealed}
      - eval_time: 220s
        alertname: VaultSealed
        exp_alerts:
          - exp_labels: {component: vault, job: vault-health, severity: critical, instance: vault-1}
            exp_annotations:
              description: The node is running, but serves no requests. If it uses auto-unseal, the KMS is unreachable. Otherwise, the node
                was restarted or an operator sealed it.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-sealed.md
              summary: Vault on vault-1 is sealed.
      - eval_time: 390s
        alertname: VaultSealed
        exp_alerts:
          - exp_labels: {component: vault, job: vault-health, severity: critical, instance: vault-1}
            exp_annotations:
              description: The node is running, but serves no requests. If it uses auto-unseal, the KMS is unreachable. Otherwise, the node
                was restarted or an operator sealed it.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-sealed.md
              summary: Vault on vault-1 is sealed.
      - {eval_time: 400s, alertname: VaultSealed}

  - name: 'VaultNodeLost: fires if the node has lost its data'
    interval: 10s
    input_series:
      - series: probe_http_status_code{job="vault-health", instance="vault-1"}
        values: 200x5 501 200x5 501 501 429x4 501x19 429x9
      - {series: 'probe_http_status_code{job="vault-health", instance="vault-2"}', values: 200x59}
      - {series: 'up{job="vault", instance="vault-1"}', values: 1x59}
    alert_rule_test:
      - {eval_time: 1m, alertname: VaultNodeLost}
      - {eval_time: 1m10s, alertname: VaultNodeLost}
      - {eval_time: 2m20s, alertname: VaultNodeLost}
      - {eval_time: 2m30s, alertname: VaultNodeLost}
      - {eval_time: 210s, alertname: VaultNodeLost}
      - eval_time: 220s
        alertname: VaultNodeLost
        exp_alerts:
          - exp_labels: {component: vault, job: vault-health, severity: critical, instance: vault-1}
            exp_annotations:
              description: The health endpoint returns 501. 501 means that the node was never initialized or has lost its
                data. 530 means that the node was removed from the cluster.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault on vault-1 is not a member of its cluster.
      - eval_time: 390s
        alertname: VaultNodeLost
        exp_alerts:
          - exp_labels: {component: vault, job: vault-health, severity: critical, instance: vault-1}
            exp_annotations:
              description: The health endpoint returns 501. 501 means that the node was never initialized or has lost its
                data. 530 means that the node was removed from the cluster.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault on vault-1 is not a member of its cluster.
      - {eval_time: 400s, alertname: VaultNodeLost}

  - name: 'VaultNodeLost: fires if the node was removed from the cluster'
    interval: 10s
    input_series:
      - series: probe_http_status_code{job="vault-health", instance="vault-1"}
        values: 200x5 530 200x5 530 530 429x4 530x19 429x9
      - {series: 'probe_http_status_code{job="vault-health", instance="vault-2"}', values: 200x59}
      - {series: 'up{job="vault", instance="vault-1"}', values: 1x59}
    alert_rule_test:
      - {eval_time: 1m, alertname: VaultNodeLost}
      - {eval_time: 1m10s, alertname: VaultNodeLost}
      - {eval_time: 2m20s, alertname: VaultNodeLost}
      - {eval_time: 2m30s, alertname: VaultNodeLost}
      - {eval_time: 210s, alertname: VaultNodeLost}
      - eval_time: 220s
        alertname: VaultNodeLost
        exp_alerts:
          - exp_labels: {component: vault, job: vault-health, severity: critical, instance: vault-1}
            exp_annotations:
              description: The health endpoint returns 530. 501 means that the node was never initialized or has lost its
                data. 530 means that the node was removed from the cluster.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault on vault-1 is not a member of its cluster.
      - eval_time: 390s
        alertname: VaultNodeLost
        exp_alerts:
          - exp_labels: {component: vault, job: vault-health, severity: critical, instance: vault-1}
            exp_annotations:
              description: The health endpoint returns 530. 501 means that the node was never initialized or has lost its
                data. 530 means that the node was removed from the cluster.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault on vault-1 is not a member of its cluster.
      - {eval_time: 400s, alertname: VaultNodeLost}

  - name: 'VaultSealed: fires while the metric reports a sealed node, but not for a standby without the metric'
    interval: 10s
    input_series:
      - {series: 'vault_core_unsealed{job="vault", instance="vault-1"}', values: 1x5 0x2 stale _x30 1x9}
      - {series: 'probe_http_status_code{job="vault-health", instance="vault-1"}', values: 200x49}
      - {series: 'vault_core_unsealed{job="vault", instance="vault-3"}', values: 1x5 0x2 stale _x30}
      - {series: 'up{job="vault", instance="vault-3"}', values: 1x6 0x39}
      - {series: 'probe_http_status_code{job="vault-health", instance="vault-2"}', values: 429x49}
      - {series: 'up{job="vault", instance="vault-1"}', values: 1x49}
      - {series: 'up{job="vault", instance="vault-2"}', values: 1x49}
    alert_rule_test:
      - {eval_time: 70s, alertname: VaultSealed}
      - eval_time: 80s
        alertname: VaultSealed
        exp_alerts:
          - exp_labels: {component: vault, job: vault, severity: critical, instance: vault-1}
            exp_annotations:
              description: The node is running, but serves no requests. If it uses auto-unseal, the KMS is unreachable. Otherwise, the node
                was restarted or an operator sealed it.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-sealed.md
              summary: Vault on vault-1 is sealed.
      - eval_time: 390s
        alertname: VaultSealed
        exp_alerts:
          - exp_labels: {component: vault, job: vault, severity: critical, instance: vault-1}
            exp_annotations:
              description: The node is running, but serves no requests. If it uses auto-unseal, the KMS is unreachable. Otherwise, the node
                was restarted or an operator sealed it.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-sealed.md
              summary: Vault on vault-1 is sealed.
      - {eval_time: 400s, alertname: VaultSealed}

  - name: 'VaultNoLeader: fires based on metrics, for each cluster separately, but not during an election of 20 s'
    interval: 10s
    input_series:
      - {series: 'up{job="vault", instance="a-1", cluster="a"}', values: 1x59}
      - {series: 'up{job="vault", instance="a-2", cluster="a"}', values: 1x59}
      - {series: 'up{job="vault", instance="b-1", cluster="b"}', values: 1x59}
      - {series: 'vault_core_active{job="vault", instance="a-1", cluster="a"}', values: 1x5 0x13 0x39}
      - {series: 'vault_core_active{job="vault", instance="a-2", cluster="a"}', values: 0x7 1x11 0x19 1x19}
      - {series: 'vault_core_active{job="vault", instance="b-1", cluster="b"}', values: 1x59}
    alert_rule_test:
      - {eval_time: 1m, alertname: VaultNoLeader}
      - {eval_time: 1m10s, alertname: VaultNoLeader}
      - {eval_time: 1m20s, alertname: VaultNoLeader}
      - {eval_time: 220s, alertname: VaultNoLeader}
      - eval_time: 230s
        alertname: VaultNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, component: vault, cluster: a}
            exp_annotations:
              description: '2 of its nodes answer, but none of them is active: quorum is lost, or no election succeeds.
                Vault serves no requests.'
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault cluster a has no leader.
      - eval_time: 390s
        alertname: VaultNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, component: vault, cluster: a}
            exp_annotations:
              description: '2 of its nodes answer, but none of them is active: quorum is lost, or no election succeeds.
                Vault serves no requests.'
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault cluster a has no leader.
      - {eval_time: 400s, alertname: VaultNoLeader}

  - name: 'VaultNoLeader: fires based on the probe if two nodes are down; not for a DR secondary, and not if all nodes are down'
    interval: 10s
    input_series:
      - series: probe_http_status_code{job="vault-health", instance="a-1", cluster="a"}
        values: 200x19 0x19 200x19
      - series: probe_http_status_code{job="vault-health", instance="a-2", cluster="a"}
        values: 429x19 0x19 429x19
      - series: probe_http_status_code{job="vault-health", instance="a-3", cluster="a"}
        values: 429x19 429x19 429x19
      - {series: 'probe_http_status_code{job="vault-health", instance="dr-1", cluster="dr"}', values: 472x59}
      - {series: 'probe_http_status_code{job="vault-health", instance="c-1", cluster="c"}', values: '0x59'}
      - {series: 'up{job="vault-health", instance="a-1", cluster="a"}', values: 1x59}
    alert_rule_test:
      - {eval_time: 190s, alertname: VaultNoLeader}
      - {eval_time: 220s, alertname: VaultNoLeader}
      - eval_time: 230s
        alertname: VaultNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, component: vault, cluster: a}
            exp_annotations:
              description: '1 of its nodes answer, but none of them is active: quorum is lost, or no election succeeds.
                Vault serves no requests.'
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault cluster a has no leader.
      - {eval_time: 400s, alertname: VaultNoLeader}
      - eval_time: 1m
        alertname: VaultDown
        exp_alerts:
          - exp_labels: {component: vault, job: vault-health, severity: critical, instance: c-1, cluster: c}
            exp_annotations:
              description: c-1 answers neither scrapes nor the health probe. If quorum is lost, no client can read or renew
                a secret.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault on c-1 is down.

  - name: 'VaultAutopilotUnhealthy: fires if a node stays down, but not for a restart; only the leader''s metric counts'
    interval: 10s
    input_series:
      - {series: 'up{job="vault", instance="vault-1"}', values: 1x59}
      - {series: 'up{job="vault", instance="vault-2"}', values: 1x59}
      - {series: 'vault_autopilot_healthy{job="vault", instance="vault-1"}', values: 1x5 0x3 1x9 0x19 1x9}
      - {series: 'vault_core_active{job="vault", instance="vault-1"}', values: 1x59}
      - {series: 'vault_autopilot_healthy{job="vault", instance="vault-2"}', values: '0x59'}
      - {series: 'vault_core_active{job="vault", instance="vault-2"}', values: '0x59'}
    alert_rule_test:
      - {eval_time: 90s, alertname: VaultAutopilotUnhealthy}
      - {eval_time: 100s, alertname: VaultAutopilotUnhealthy}
      - {eval_time: 250s, alertname: VaultAutopilotUnhealthy}
      - eval_time: 260s
        alertname: VaultAutopilotUnhealthy
        exp_alerts:
          - exp_labels: {severity: warning, component: vault, job: vault, instance: vault-1}
            exp_annotations:
              description: The leader, vault-1, has a peer that is dead, sealed or lagging.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault's autopilot reports the cluster as unhealthy.
      - eval_time: 390s
        alertname: VaultAutopilotUnhealthy
        exp_alerts:
          - exp_labels: {severity: warning, component: vault, job: vault, instance: vault-1}
            exp_annotations:
              description: The leader, vault-1, has a peer that is dead, sealed or lagging.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault's autopilot reports the cluster as unhealthy.
      - {eval_time: 400s, alertname: VaultAutopilotUnhealthy}

  - name: 'VaultNoFailureTolerance: fires if a node stays down, but not for a restart; only the leader''s metric counts'
    interval: 10s
    input_series:
      - {series: 'up{job="vault", instance="vault-1"}', values: 1x59}
      - {series: 'up{job="vault", instance="vault-2"}', values: 1x59}
      - series: vault_autopilot_failure_tolerance{job="vault", instance="vault-1"}
        values: 1x5 0x3 1x9 0x19 1x9
      - {series: 'vault_core_active{job="vault", instance="vault-1"}', values: 1x59}
      - {series: 'vault_autopilot_failure_tolerance{job="vault", instance="vault-2"}', values: '0x59'}
      - {series: 'vault_core_active{job="vault", instance="vault-2"}', values: '0x59'}
    alert_rule_test:
      - {eval_time: 90s, alertname: VaultNoFailureTolerance}
      - {eval_time: 100s, alertname: VaultNoFailureTolerance}
      - {eval_time: 250s, alertname: VaultNoFailureTolerance}
      - eval_time: 260s
        alertname: VaultNoFailureTolerance
        exp_alerts:
          - exp_labels: {severity: warning, component: vault, job: vault, instance: vault-1}
            exp_annotations:
              description: Reported by the leader, vault-1. If one more node fails, quorum is lost.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault cannot tolerate the loss of another voter.
      - eval_time: 390s
        alertname: VaultNoFailureTolerance
        exp_alerts:
          - exp_labels: {severity: warning, component: vault, job: vault, instance: vault-1}
            exp_annotations:
              description: Reported by the leader, vault-1. If one more node fails, quorum is lost.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault cannot tolerate the loss of another voter.
      - {eval_time: 400s, alertname: VaultNoFailureTolerance}

  - name: 'LogPipelineDown: fires for one output that stops while records arrive, and resolves; the other outputs do not fire'
    interval: 10s
    input_series:
      - {series: 'up{job="fluent-bit", instance="f"}', values: 1x119}
      - series: fluentbit_input_records_total{job="fluent-bit", instance="f", name="tail.0"}
        values: 0+50x90
      - series: fluentbit_output_proc_records_total{job="fluent-bit", instance="f", name="primary"}
        values: 0+50x20 1000x30 2500+50x39
      - series: fluentbit_output_proc_records_total{job="fluent-bit", instance="f", name="secondary"}
        values: 0+50x90
      - series: fluentbit_output_proc_records_total{job="fluent-bit", instance="f", name="local"}
        values: 0+50x90
    alert_rule_test:
      - {eval_time: 200s, alertname: LogPipelineDown}
      - {eval_time: 270s, alertname: LogPipelineDown}
      - eval_time: 280s
        alertname: LogPipelineDown
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: fluent-bit, instance: f, name: primary}
            exp_annotations:
              description: Fluent Bit reads records, but this output has delivered none for a minute. The records are queued on disk until the queue is full.
                The other outputs continue.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: The primary log output of f delivers no records.
      - eval_time: 500s
        alertname: LogPipelineDown
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: fluent-bit, instance: f, name: primary}
            exp_annotations:
              description: Fluent Bit reads records, but this output has delivered none for a minute. The records are queued on disk until the queue is full.
                The other outputs continue.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: The primary log output of f delivers no records.
      - {eval_time: 530s, alertname: LogPipelineDown}

  - name: 'LogPipelineDown: does not fire if the filter drops the whole input, but fires if a few other lines arrive'
    interval: 10s
    input_series:
      - {series: 'up{job="fluent-bit", instance="f"}', values: 1x119}
      - series: fluentbit_input_records_total{job="fluent-bit", instance="f", name="journal.0"}
        values: 0+7x60 421+8x59
      - series: fluentbit_filter_drop_records_total{job="fluent-bit", instance="f", name="grep.0"}
        values: 0+7x120
      - series: fluentbit_output_proc_records_total{job="fluent-bit", instance="f", name="primary"}
        values: 1000x120
      - series: fluentbit_output_proc_records_total{job="fluent-bit", instance="f", name="secondary"}
        values: 1000x61 1001+1x58
    alert_rule_test:
      - {eval_time: 2m, alertname: LogPipelineDown}
      - {eval_time: 5m, alertname: LogPipelineDown}
      - {eval_time: 10m, alertname: LogPipelineDown}
      - eval_time: 12m
        alertname: LogPipelineDown
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: fluent-bit, instance: f, name: primary}
            exp_annotations:
              description: Fluent Bit reads records, but this output has delivered none for a minute. The records are queued on disk until the queue is full.
                The other outputs continue.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: The primary log output of f delivers no records.

  - name: 'LogPipelineDown: does not fire without input, for one line in five minutes, or for counters that restart'
    interval: 10s
    input_series:
      - {series: 'up{job="fluent-bit", instance="f"}', values: 1x119}
      - series: fluentbit_input_records_total{job="fluent-bit", instance="f", name="tail.0"}
        values: 500x30 501x29 0+50x59
      - series: fluentbit_output_proc_records_total{job="fluent-bit", instance="f", name="primary"}
        values: 500x31 501x28 0+50x59
      - series: fluentbit_output_proc_records_total{job="fluent-bit", instance="f", name="secondary"}
        values: 500x31 501x28 0+50x20 _ 1100+50x37
      - series: fluentbit_output_proc_records_total{job="fluent-bit", instance="f", name="local"}
        values: 500x31 501x28 0+50x59
    alert_rule_test:
      - {eval_time: 4m, alertname: LogPipelineDown}
      - {eval_time: 5m, alertname: LogPipelineDown}
      - {eval_time: 5m10s, alertname: LogPipelineDown}
      - {eval_time: 5m20s, alertname: LogPipelineDown}
      - {eval_time: 5m30s, alertname: LogPipelineDown}
      - {eval_time: 6m, alertname: LogPipelineDown}
      - {eval_time: 10m, alertname: LogPipelineDown}
      - {eval_time: 10m20s, alertname: LogPipelineDown}
      - {eval_time: 10m40s, alertname: LogPipelineDown}
      - {eval_time: 11m, alertname: LogPipelineDown}
      - {eval_time: 14m, alertname: LogPipelineDown}
      - {eval_time: 15m, alertname: LogPipelineDown}
      - {eval_time: 19m, alertname: LogPipelineDown}

  - name: 'LogPipelineOutputMissing: fires if the secondary output or both outputs are missing; resolves when both outputs exist'
    interval: 10s
    input_series:
      - {series: 'up{job="fluent-bit", instance="f"}', values: 1x119}
      - series: fluentbit_output_proc_records_total{job="fluent-bit", instance="f", name="primary"}
        values: 0+50x29 stale _x29 0+50x39
      - series: fluentbit_output_proc_records_total{job="fluent-bit", instance="f", name="secondary"}
        values: 0+50x9 stale _x49 0+50x39
    alert_rule_test:
      - {eval_time: 90s, alertname: LogPipelineOutputMissing}
      - {eval_time: 150s, alertname: LogPipelineOutputMissing}
      - eval_time: 160s
        alertname: LogPipelineOutputMissing
        exp_alerts:
          - exp_labels: {severity: warning, component: fluent_bit, job: fluent-bit, instance: f}
            exp_annotations:
              description: Fluent Bit is running, but the output with the alias primary or secondary is missing.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: Fluent Bit on f does not ship every line to two backends.
      - eval_time: 350s
        alertname: LogPipelineOutputMissing
        exp_alerts:
          - exp_labels: {severity: warning, component: fluent_bit, job: fluent-bit, instance: f}
            exp_annotations:
              description: Fluent Bit is running, but the output with the alias primary or secondary is missing.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: Fluent Bit on f does not ship every line to two backends.
      - {eval_time: 640s, alertname: LogPipelineOutputMissing}

  - name: 'LogPipelineRecordsDropped: fires if the queue is full, not for a restart; resolves five minutes after the last drop'
    interval: 10s
    input_series:
      - {series: 'up{job="fluent-bit", instance="f"}', values: 1x119}
      - series: fluentbit_output_dropped_records_total{job="fluent-bit", instance="f", name="secondary"}
        values: 5x10 0x9 0+10x2 20x60
    alert_rule_test:
      - {eval_time: 190s, alertname: LogPipelineRecordsDropped}
      - {eval_time: 210s, alertname: LogPipelineRecordsDropped}
      - eval_time: 220s
        alertname: LogPipelineRecordsDropped
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: fluent-bit, instance: f, name: secondary}
            exp_annotations:
              description: 'About 10 records were dropped in five minutes. Either the queue on disk is full, which drops the oldest records, or the backend
                rejected the records permanently. The dead-letter queue may hold rejected records.'
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-dead-letters.md
              summary: f has dropped log records for secondary.
      - eval_time: 520s
        alertname: LogPipelineRecordsDropped
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: fluent-bit, instance: f, name: secondary}
            exp_annotations:
              description: 'About 10 records were dropped in five minutes. Either the queue on disk is full, which drops the oldest records, or the backend
                rejected the records permanently. The dead-letter queue may hold rejected records.'
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-dead-letters.md
              summary: f has dropped log records for secondary.
      - {eval_time: 600s, alertname: LogPipelineRecordsDropped}

  - name: 'LokiNotReady: fires if Loki answers scrapes but is not ready, but not for a start of 20 s'
    interval: 10s
    input_series:
      - {series: 'up{job="loki", instance="loki-1"}', values: 1x59}
      - {series: 'probe_success{job="loki-ready", instance="loki-1"}', values: 1x5 0x1 1x11 0x19 1x9}
    alert_rule_test:
      - {eval_time: 80s, alertname: LokiNotReady}
      - {eval_time: 100s, alertname: LokiNotReady}
      - {eval_time: 220s, alertname: LokiNotReady}
      - eval_time: 230s
        alertname: LokiNotReady
        exp_alerts:
          - exp_labels: {severity: critical, component: loki, job: loki-ready, instance: loki-1}
            exp_annotations:
              description: loki-1 does not answer, or reports that it is not ready. Fluent Bit queues its records on disk.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/loki-not-ready.md
              summary: Loki on loki-1 is not ready.
      - {eval_time: 400s, alertname: LokiNotReady}

  - name: 'MonitoringConfigRejected: fires for Prometheus and Alertmanager until they accept a configuration'
    interval: 10s
    input_series:
      - series: prometheus_config_last_reload_successful{job="prometheus", instance="p"}
        values: 1x5 0x9 1x19
      - series: alertmanager_config_last_reload_successful{job="alertmanager", instance="a"}
        values: 1x19 0x9 1x19
    alert_rule_test:
      - {eval_time: 70s, alertname: MonitoringConfigRejected}
      - eval_time: 80s
        alertname: MonitoringConfigRejected
        exp_alerts:
          - exp_labels: {severity: warning, component: prometheus, job: prometheus, instance: p}
            exp_annotations:
              description: The service keeps running with the previous configuration. The change is not in effect, and the next restart
                will fail.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/monitoring-config-rejected.md
              summary: prometheus on p rejected its configuration.
      - {eval_time: 160s, alertname: MonitoringConfigRejected}
      - eval_time: 220s
        alertname: MonitoringConfigRejected
        exp_alerts:
          - exp_labels: {severity: warning, component: prometheus, job: alertmanager, instance: a}
            exp_annotations:
              description: The service keeps running with the previous configuration. The change is not in effect, and the next restart
                will fail.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/monitoring-config-rejected.md
              summary: alertmanager on a rejected its configuration.
      - {eval_time: 300s, alertname: MonitoringConfigRejected}

  - name: 'PrometheusNotificationsFailing: fires for repeated errors or without an Alertmanager, but not for a single error'
    interval: 10s
    input_series:
      - series: prometheus_notifications_errors_total{job="prometheus", instance="p", alertmanager="http://a:9093"}
        values: 0x5 1x23 2x5 3x5 4x59
      - series: prometheus_notifications_alertmanagers_discovered{job="prometheus", instance="p"}
        values: 1x79 0x9 1x9
    alert_rule_test:
      - {eval_time: 60s, alertname: PrometheusNotificationsFailing}
      - {eval_time: 220s, alertname: PrometheusNotificationsFailing}
      - {eval_time: 350s, alertname: PrometheusNotificationsFailing}
      - eval_time: 380s
        alertname: PrometheusNotificationsFailing
        exp_alerts:
          - exp_labels: {severity: critical, component: prometheus, job: prometheus, instance: p, alertmanager: 'http://a:9093'}
            exp_annotations:
              description: Notifications to http://a:9093 fail repeatedly. This alert was delivered by another path.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/alertmanager-down.md
              summary: Prometheus p cannot send its alerts to http://a:9093.
      - {eval_time: 780s, alertname: PrometheusNotificationsFailing}
      - {eval_time: 810s, alertname: PrometheusNotificationsFailing}
      - eval_time: 820s
        alertname: PrometheusNotificationsFailing
        exp_alerts:
          - exp_labels: {severity: critical, component: prometheus, job: prometheus, instance: p}
            exp_annotations:
              description: It has no Alertmanager to send alerts to, or its queue is full. This alert was delivered by another path.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/alertmanager-down.md
              summary: Prometheus p cannot send its alerts.
      - {eval_time: 900s, alertname: PrometheusNotificationsFailing}

  - name: 'PrometheusNotificationsFailing: does not fire for a target that a reload has removed'
    interval: 10s
    input_series:
      - series: prometheus_notifications_alertmanagers_discovered{job="prometheus", instance="localhost:9090"}
        values: 1 1 1 0 _ _ stale
    alert_rule_test:
      - {eval_time: 50s, alertname: PrometheusNotificationsFailing}
      - {eval_time: 120s, alertname: PrometheusNotificationsFailing}

  - name: 'AlertmanagerDeliveryFailing: fires for an unavailable receiver, but not for two retried failures or a restart'
    interval: 10s
    input_series:
      - series: alertmanager_notification_requests_failed_total{job="alertmanager", instance="a", integration="webhook"}
        values: 0x5 1 2x29 0x9 1 2 3x39
    alert_rule_test:
      - {eval_time: 70s, alertname: AlertmanagerDeliveryFailing}
      - {eval_time: 350s, alertname: AlertmanagerDeliveryFailing}
      - {eval_time: 490s, alertname: AlertmanagerDeliveryFailing}
      - eval_time: 500s
        alertname: AlertmanagerDeliveryFailing
        exp_alerts:
          - exp_labels: {severity: critical, component: alertmanager, job: alertmanager, instance: a, integration: webhook}
            exp_annotations:
              description: Requests to receivers of the type webhook fail repeatedly. Alertmanager keeps retrying for as long as the alert fires.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/alertmanager-delivery-failing.md
              summary: Alertmanager a cannot deliver to webhook.
      - {eval_time: 1100s, alertname: AlertmanagerDeliveryFailing}

  - name: 'AlertmanagerClusterOutOfSync: fires for a missing member and for different configurations, but not if a member is down'
    interval: 10s
    input_series:
      - {series: 'up{job="alertmanager", instance="a"}', values: 1x89}
      - {series: 'up{job="alertmanager", instance="b"}', values: 1x39 0x19 1x29}
      - series: alertmanager_cluster_members{job="alertmanager", instance="a"}
        values: 2x5 1x11 2x21 1x19 2x29
      - series: alertmanager_cluster_members{job="alertmanager", instance="b"}
        values: 2x39 stale _x19 2x29
      - {series: 'alertmanager_config_hash{job="alertmanager", instance="a"}', values: 5x89}
      - series: alertmanager_config_hash{job="alertmanager", instance="b"}
        values: 5x39 stale _x19 5x4 6x24
    alert_rule_test:
      - {eval_time: 110s, alertname: AlertmanagerClusterOutOfSync}
      - eval_time: 120s
        alertname: AlertmanagerClusterOutOfSync
        exp_alerts:
          - exp_labels: {severity: warning, component: alertmanager, job: alertmanager, instance: a}
            exp_annotations:
              description: This instance sees fewer cluster members than there are running Alertmanagers. Notifications may be duplicated,
                and a silence may apply to only one instance.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/alertmanager-cluster-out-of-sync.md
              summary: 'The Alertmanagers are out of sync: a sees 1 members.'
      - {eval_time: 180s, alertname: AlertmanagerClusterOutOfSync}
      - {eval_time: 550s, alertname: AlertmanagerClusterOutOfSync}
      - {eval_time: 700s, alertname: AlertmanagerClusterOutOfSync}
      - eval_time: 710s
        alertname: AlertmanagerClusterOutOfSync
        exp_alerts:
          - exp_labels: {severity: warning, component: alertmanager, job: alertmanager}
            exp_annotations:
              description: The Alertmanagers run with 2 different configurations. Notifications may be duplicated, and a silence may apply to only one instance.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/alertmanager-cluster-out-of-sync.md
              summary: The Alertmanagers are out of sync.

  - name: 'CertificateRenewalFailing: fires for an overdue renewal in cert-manager until it succeeds, but not for a delay of ten minutes'
    interval: 10s
    input_series:
      - series: certmanager_certificate_renewal_timestamp_seconds{job="cert-manager", instance="cm", namespace="app", name="web"}
        values: 100x119 90000x9
    alert_rule_test:
      - {eval_time: 10m, alertname: CertificateRenewalFailing}
      - {eval_time: 1020s, alertname: CertificateRenewalFailing}
      - eval_time: 1040s
        alertname: CertificateRenewalFailing
        exp_alerts:
          - exp_labels: {severity: critical, component: certificates, job: cert-manager, instance: cm, namespace: app, name: web}
            exp_annotations:
              description: Its renewal is overdue by 15m 40s. When the certificate expires, connections that use it fail.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate app/web is not renewed.
      - eval_time: 1190s
        alertname: CertificateRenewalFailing
        exp_alerts:
          - exp_labels: {severity: critical, component: certificates, job: cert-manager, instance: cm, namespace: app, name: web}
            exp_annotations:
              description: Its renewal is overdue by 18m 10s. When the certificate expires, connections that use it fail.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate app/web is not renewed.
      - {eval_time: 1230s, alertname: CertificateRenewalFailing}

  - name: 'CertificateRenewalFailing: fires for a file with a quarter of its lifetime left, and resolves on renewal; ignores authorities'
    interval: 10s
    input_series:
      - series: x509_cert_not_after{job="x509-certificate-exporter", instance="h", filepath="/etc/tls/server.pem"}
        values: 1000x89 9000x19
      - series: x509_cert_not_before{job="x509-certificate-exporter", instance="h", filepath="/etc/tls/server.pem"}
        values: -1000x89 800x19
      - series: x509_cert_not_after{job="x509-certificate-exporter", instance="h", filepath="/etc/tls/root-ca.crt"}
        values: 1000x109
      - series: x509_cert_not_before{job="x509-certificate-exporter", instance="h", filepath="/etc/tls/root-ca.crt"}
        values: -100000x109
    alert_rule_test:
      - {eval_time: 490s, alertname: CertificateRenewalFailing}
      - {eval_time: 530s, alertname: CertificateRenewalFailing}
      - eval_time: 540s
        alertname: CertificateRenewalFailing
        exp_alerts:
          - exp_labels: {severity: critical, component: certificates, job: x509-certificate-exporter, instance: h, filepath: /etc/tls/server.pem}
            exp_annotations:
              description: Only 23% of its lifetime is left. When the certificate expires, connections that use it fail.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate /etc/tls/server.pem on h is not renewed.
      - {eval_time: 930s, alertname: CertificateRenewalFailing}

  - name: 'Certificates in Kubernetes Secrets: a missing renewal, and authorities detected by the name of the Secret or its key'
    interval: 10s
    input_series:
      - series: x509_cert_not_after{job="x509-certificate-exporter", instance="h", secret_namespace="web", secret_name="site-tls", secret_key="tls.crt"}
        values: 864000x59
      - series: x509_cert_not_before{job="x509-certificate-exporter", instance="h", secret_namespace="web", secret_name="site-tls", secret_key="tls.crt"}
        values: -8640000x59
      - series: x509_cert_not_after{job="x509-certificate-exporter", instance="h", secret_namespace="web", secret_name="site-tls", secret_key="ca.crt"}
        values: 6912000x59
      - series: x509_cert_not_before{job="x509-certificate-exporter", instance="h", secret_namespace="web", secret_name="site-tls", secret_key="ca.crt"}
        values: -86400000x59
      - series: x509_cert_not_after{job="x509-certificate-exporter", instance="h", secret_namespace="pki", secret_name="platform-ca", secret_key="tls.crt"}
        values: 864000x59
      - series: x509_cert_not_before{job="x509-certificate-exporter", instance="h", secret_namespace="pki", secret_name="platform-ca", secret_key="tls.crt"}
        values: -86400000x59
    alert_rule_test:
      - eval_time: 30s
        alertname: CertificateRenewalFailing
        exp_alerts:
          - exp_labels:
              {severity: critical, component: certificates, job: x509-certificate-exporter, instance: h, secret_namespace: web,
               secret_name: site-tls, secret_key: tls.crt}
            exp_annotations:
              description: Only 9.091% of its lifetime is left. When the certificate expires, connections that use it fail.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate tls.crt in the Secret web/site-tls is not renewed.
      - eval_time: 30s
        alertname: CertificateExpiring
        exp_alerts:
          - exp_labels:
              {severity: warning, component: certificates, job: x509-certificate-exporter, instance: h, secret_namespace: web,
               secret_name: site-tls, secret_key: tls.crt}
            exp_annotations:
              description: The certificate should have been renewed by now. Namespace web. Seen by x509-certificate-exporter on h.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate site-tls expires in 9d 23h 59m 30s.
      - eval_time: 30s
        alertname: CertificateAuthorityExpiring
        exp_alerts:
          - exp_labels:
              {severity: warning, component: certificates, job: x509-certificate-exporter, instance: h, secret_namespace: web,
               secret_name: site-tls, secret_key: ca.crt}
            exp_annotations:
              description: Distribute the new CA certificate to every trust store before the new CA signs its first certificate.
                Namespace web. Seen by x509-certificate-exporter on h.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority site-tls expires in 79d 23h 59m 30s.
          - exp_labels:
              {severity: warning, component: certificates, job: x509-certificate-exporter, instance: h, secret_namespace: pki,
               secret_name: platform-ca, secret_key: tls.crt}
            exp_annotations:
              description: Distribute the new CA certificate to every trust store before the new CA signs its first certificate.
                Namespace pki. Seen by x509-certificate-exporter on h.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority platform-ca expires in 9d 23h 59m 30s.
          - exp_labels:
              {severity: critical, component: certificates, job: x509-certificate-exporter, instance: h, secret_namespace: pki,
               secret_name: platform-ca, secret_key: tls.crt}
            exp_annotations:
              description: When this CA expires, every certificate that it signed becomes invalid. Namespace pki. Seen by x509-certificate-exporter on
                h.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority platform-ca expires in 9d 23h 59m 30s.

  - name: 'CertificateRenewalFailing: fires if SPIRE cannot rotate, for the server and the agent'
    interval: 10s
    input_series:
      - series: spire_server_ca_manager_x509_ca_prepare{job="spire-server", instance="s", status="Unavailable"}
        values: _x6 1+1x20 21x60
      - series: spire_agent_agent_svid_rotate{job="spire-agent", instance="g", status="OK"}
        values: 0+1x30 0+1x50
      - series: spire_server_svid_rotate{job="spire-server", instance="s", status="Internal"}
        values: 0x71 0+1x10 10x30
      - series: spire_agent_agent_svid_rotate{job="spire-agent", instance="g", status="Unavailable"}
        values: 0x74 0+1x10 10x20
    alert_rule_test:
      - {eval_time: 70s, alertname: CertificateRenewalFailing}
      - eval_time: 100s
        alertname: CertificateRenewalFailing
        exp_alerts:
          - exp_labels: {severity: critical, component: certificates, job: spire-server, instance: s, status: Unavailable}
            exp_annotations:
              description: It failed to rotate its certificate authority or an SVID in the last two minutes. When the certificate expires,
                connections that use it fail.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: SPIRE on s fails to rotate (Unavailable).
      - {eval_time: 420s, alertname: CertificateRenewalFailing}
      - {eval_time: 700s, alertname: CertificateRenewalFailing}
      - eval_time: 810s
        alertname: CertificateRenewalFailing
        exp_alerts:
          - exp_labels: {severity: critical, component: certificates, job: spire-server, instance: s, status: Internal}
            exp_annotations:
              description: It failed to rotate its certificate authority or an SVID in the last two minutes. When the certificate expires,
                connections that use it fail.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: SPIRE on s fails to rotate (Internal).
          - exp_labels: {severity: critical, component: certificates, job: spire-agent, instance: g, status: Unavailable}
            exp_annotations:
              description: It failed to rotate its certificate authority or an SVID in the last two minutes. When the certificate expires,
                connections that use it fail.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: SPIRE on g fails to rotate (Unavailable).

  - name: 'CertificateExpiring: first a warning, then critical, for cert-manager, files and endpoints; not before the planned renewal'
    interval: 10s
    input_series:
      - series: certmanager_certificate_expiration_timestamp_seconds{job="cert-manager", instance="cm", namespace="app", name="web"}
        values: 864000x29 7776000x19
      - series: certmanager_certificate_renewal_timestamp_seconds{job="cert-manager", instance="cm", namespace="app", name="web"}
        values: -432000x29 5184000x19
      - series: certmanager_certificate_expiration_timestamp_seconds{job="cert-manager", instance="cm", namespace="app", name="day"}
        values: 86400x49
      - series: certmanager_certificate_renewal_timestamp_seconds{job="cert-manager", instance="cm", namespace="app", name="day"}
        values: 43200x49
      - series: x509_cert_not_after{job="x509-certificate-exporter", instance="h", filepath="/etc/tls/server.pem"}
        values: 86400x29 7776000x19
      - series: x509_cert_not_before{job="x509-certificate-exporter", instance="h", filepath="/etc/tls/server.pem"}
        values: -7689600x49
      - series: probe_ssl_earliest_cert_expiry{job="https", instance="https://a"}
        values: 1123200x29 7776000x19
    alert_rule_test:
      - {eval_time: 20s, alertname: CertificateExpiring}
      - {eval_time: 200s, alertname: CertificateAuthorityExpiring}
      - eval_time: 30s
        alertname: CertificateExpiring
        exp_alerts:
          - exp_labels: {severity: warning, component: certificates, job: cert-manager, instance: cm, namespace: app, name: web}
            exp_annotations:
              description: The certificate should have been renewed by now. Namespace app. Seen by cert-manager on cm.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate web expires in 9d 23h 59m 30s.
          - exp_labels: {severity: warning, component: certificates, job: x509-certificate-exporter, instance: h, filepath: /etc/tls/server.pem}
            exp_annotations:
              description: The certificate should have been renewed by now. Seen by x509-certificate-exporter on h.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate /etc/tls/server.pem expires in 23h 59m 30s.
          - exp_labels: {severity: critical, component: certificates, job: x509-certificate-exporter, instance: h, filepath: /etc/tls/server.pem}
            exp_annotations:
              description: The certificate should have been renewed by now. Seen by x509-certificate-exporter on h.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate /etc/tls/server.pem expires in 23h 59m 30s.
          - exp_labels: {severity: warning, component: certificates, job: https, instance: 'https://a'}
            exp_annotations:
              description: The certificate should have been renewed by now. Seen by https on https://a.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate https://a expires in 12d 23h 59m 30s.
      - {eval_time: 330s, alertname: CertificateExpiring}

  - name: 'CertificateExpiring: reports an expired certificate'
    interval: 10s
    input_series:
      - {series: 'probe_ssl_earliest_cert_expiry{job="https", instance="https://a"}', values: 100x49}
    alert_rule_test:
      - eval_time: 4m
        alertname: CertificateExpiring
        exp_alerts:
          - exp_labels: {severity: warning, component: certificates, job: https, instance: 'https://a'}
            exp_annotations:
              description: The certificate should have been renewed by now. Seen by https on https://a.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate https://a expires in -2m 20s.
          - exp_labels: {severity: critical, component: certificates, job: https, instance: 'https://a'}
            exp_annotations:
              description: The certificate should have been renewed by now. Seen by https on https://a.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate https://a has expired.

  - name: 'CertificateAuthorityExpiring: fires for files, cert-manager and SPIRE''s short-lived authority, but not without a certificate'
    interval: 10s
    input_series:
      - series: x509_cert_not_after{job="x509-certificate-exporter", instance="h", filepath="/etc/vault.d/tls/rootCA.pem"}
        values: 6912000x29 315360000x19
      - series: certmanager_certificate_expiration_timestamp_seconds{job="cert-manager", instance="cm", namespace="pki", name="platform-ca"}
        values: 864000x29 315360000x19
      - series: spire_server_manager_x509_ca_rotate_expiration{job="spire-server", instance="s", trust_domain_id="example.org"}
        values: 3700x29 90000x19
    alert_rule_test:
      - {eval_time: 20s, alertname: CertificateAuthorityExpiring}
      - {eval_time: 200s, alertname: CertificateExpiring}
      - eval_time: 30s
        alertname: CertificateAuthorityExpiring
        exp_alerts:
          - exp_labels: {severity: warning, component: certificates, job: x509-certificate-exporter, instance: h, filepath: /etc/vault.d/tls/rootCA.pem}
            exp_annotations:
              description: Distribute the new CA certificate to every trust store before the new CA signs its first certificate.
                Seen by x509-certificate-exporter on h.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority /etc/vault.d/tls/rootCA.pem expires in 79d 23h 59m 30s.
          - exp_labels: {severity: warning, component: certificates, job: cert-manager, instance: cm, namespace: pki, name: platform-ca}
            exp_annotations:
              description: Distribute the new CA certificate to every trust store before the new CA signs its first certificate.
                Namespace pki. Seen by cert-manager on cm.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority platform-ca expires in 9d 23h 59m 30s.
          - exp_labels: {severity: critical, component: certificates, job: cert-manager, instance: cm, namespace: pki, name: platform-ca}
            exp_annotations:
              description: When this CA expires, every certificate that it signed becomes invalid. Namespace pki. Seen by cert-manager on cm.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority platform-ca expires in 9d 23h 59m 30s.
      - eval_time: 150s
        alertname: CertificateAuthorityExpiring
        exp_alerts:
          - exp_labels: {severity: warning, component: certificates, job: x509-certificate-exporter, instance: h, filepath: /etc/vault.d/tls/rootCA.pem}
            exp_annotations:
              description: Distribute the new CA certificate to every trust store before the new CA signs its first certificate.
                Seen by x509-certificate-exporter on h.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority /etc/vault.d/tls/rootCA.pem expires in 79d 23h 57m 30s.
          - exp_labels: {severity: warning, component: certificates, job: cert-manager, instance: cm, namespace: pki, name: platform-ca}
            exp_annotations:
              description: Distribute the new CA certificate to every trust store before the new CA signs its first certificate.
                Namespace pki. Seen by cert-manager on cm.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority platform-ca expires in 9d 23h 57m 30s.
          - exp_labels: {severity: critical, component: certificates, job: cert-manager, instance: cm, namespace: pki, name: platform-ca}
            exp_annotations:
              description: When this CA expires, every certificate that it signed becomes invalid. Namespace pki. Seen by cert-manager on cm.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority platform-ca expires in 9d 23h 57m 30s.
          - exp_labels: {severity: critical, component: certificates, job: spire-server, instance: s, trust_domain_id: example.org}
            exp_annotations:
              description: When this CA expires, every certificate that it signed becomes invalid. Seen by spire-server on s.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority example.org expires in 59m 10s.
      - {eval_time: 330s, alertname: CertificateAuthorityExpiring}

  - name: Jobs and metrics with other names do not fire alerts
    interval: 10s
    input_series:
      - {series: 'up{job="prometheus", instance="i"}', values: 1x60}
      - {series: 'up{job="alertmanager", instance="i"}', values: 1x60}
      - {series: 'up{job="vault", instance="i"}', values: 1x60}
      - {series: 'up{job="fluent-bit", instance="i"}', values: 1x60}
      - {series: 'up{job="loki", instance="i"}', values: 1x60}
      - {series: 'up{job="other", instance="o"}', values: '0x60'}
      - {series: 'up{job="other", instance="u"}', values: '1x60'}
      - {series: 'up{job="gone", instance="g"}', values: '1x9 stale'}
      - {series: 'prometheus_config_last_reload_successful{job="other", instance="o"}', values: '0x60'}
      - {series: 'alertmanager_config_last_reload_successful{job="other", instance="o"}', values: '0x60'}
      - {series: 'prometheus_rule_evaluation_failures_total{job="other", instance="o", rule_group="g"}', values: '0+1x60'}
      - {series: 'prometheus_rule_group_iterations_missed_total{job="other", instance="o", rule_group="g"}', values: '0+1x60'}
      - {series: 'prometheus_notifications_errors_total{job="other", instance="o", alertmanager="a"}', values: '0+1x60'}
      - {series: 'prometheus_notifications_alertmanagers_discovered{job="other", instance="o"}', values: '0x60'}
      - {series: 'alertmanager_notification_requests_failed_total{job="other", instance="o", integration="webhook"}', values: '0+1x60'}
      - {series: 'alertmanager_cluster_members{job="other", instance="u"}', values: '0x60'}
      - {series: 'alertmanager_config_hash{job="other", instance="u"}', values: '1x60'}
      - {series: 'alertmanager_config_hash{job="other", instance="o"}', values: '2x60'}
      - {series: 'vault_core_active{job="vault", instance="i"}', values: '1x60'}
      - {series: 'vault_core_active{job="other", instance="u"}', values: '0x60'}
      - {series: 'vault_core_unsealed{job="other", instance="u"}', values: '0x60'}
      - {series: 'vault_core_unsealed{job="other", instance="i"}', values: '0x60'}
      - {series: 'vault_core_active{job="other", instance="q"}', values: '1x60'}
      - {series: 'vault_autopilot_healthy{job="other", instance="q"}', values: '0x60'}
      - {series: 'vault_autopilot_failure_tolerance{job="other", instance="q"}', values: '0x60'}
      - {series: 'probe_http_status_code{job="http-0", instance="http://0"}', values: '0x60'}
      - {series: 'probe_http_status_code{job="http-501", instance="http://501"}', values: '501x60'}
      - {series: 'probe_http_status_code{job="http-530", instance="http://530"}', values: '530x60'}
      - {series: 'probe_http_status_code{job="http-503", instance="http://503", cluster="c"}', values: '503x60'}
      - {series: 'probe_success{job="other", instance="o"}', values: '0x60'}
      - {series: 'fluentbit_input_records_total{job="fluent-bit", instance="i", name="tail.0"}', values: '0+100x60'}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="i", name="primary"}', values: '0+100x60'}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="i", name="secondary"}', values: '0+100x60'}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="i", name="debug"}', values: '0x60'}
      - {series: 'fluentbit_input_records_total{job="other", instance="u", name="tail.0"}', values: '0+100x60'}
      - {series: 'fluentbit_output_proc_records_total{job="other", instance="u", name="primary"}', values: '0+100x60'}
      - {series: 'fluentbit_output_proc_records_total{job="other", instance="u", name="secondary"}', values: '0+10x60'}
      - {series: 'fluentbit_output_dropped_records_total{job="other", instance="u", name="secondary"}', values: '0+10x60'}
    alert_rule_test:
      - {eval_time: 9m, alertname: AlertmanagerClusterOutOfSync}
      - {eval_time: 9m, alertname: AlertmanagerDeliveryFailing}
      - {eval_time: 9m, alertname: AlertmanagerDown}
      - {eval_time: 9m, alertname: CertificateAuthorityExpiring}
      - {eval_time: 10m, alertname: CertificateExpiring}
      - {eval_time: 9m, alertname: CertificateRenewalFailing}
      - {eval_time: 9m, alertname: LogPipelineDown}
      - {eval_time: 9m, alertname: LogPipelineOutputMissing}
      - {eval_time: 9m, alertname: LogPipelineRecordsDropped}
      - {eval_time: 9m, alertname: LogPipelineSecondaryLagging}
      - {eval_time: 9m, alertname: LokiNotReady}
      - {eval_time: 9m, alertname: MonitoringConfigRejected}
      - {eval_time: 9m, alertname: MonitoringTargetDown}
      - {eval_time: 9m, alertname: MonitoringTargetVanished}
      - {eval_time: 9m, alertname: PrometheusDown}
      - {eval_time: 9m, alertname: PrometheusNotificationsFailing}
      - {eval_time: 9m, alertname: PrometheusRuleEvaluationFailing}
      - {eval_time: 9m, alertname: VaultAutopilotUnhealthy}
      - {eval_time: 9m, alertname: VaultDown}
      - {eval_time: 9m, alertname: VaultNoFailureTolerance}
      - {eval_time: 9m, alertname: VaultNoLeader}
      - {eval_time: 9m, alertname: VaultNodeLost}
      - {eval_time: 9m, alertname: VaultSealed}

  - name: 'AlertmanagerClusterOutOfSync: does not fire for two separate clusters with different configurations'
    interval: 10s
    input_series:
      - {series: 'up{job="alertmanager", instance="a", cluster="x"}', values: 1x60}
      - {series: 'up{job="alertmanager", instance="b", cluster="x"}', values: 1x60}
      - {series: 'up{job="alertmanager", instance="c", cluster="y"}', values: 1x60}
      - {series: 'alertmanager_cluster_members{job="alertmanager", instance="a", cluster="x"}', values: 2x60}
      - {series: 'alertmanager_cluster_members{job="alertmanager", instance="b", cluster="x"}', values: 2x60}
      - {series: 'alertmanager_cluster_members{job="alertmanager", instance="c", cluster="y"}', values: 1x60}
      - {series: 'alertmanager_config_hash{job="alertmanager", instance="a", cluster="x"}', values: 7x60}
      - {series: 'alertmanager_config_hash{job="alertmanager", instance="b", cluster="x"}', values: 7x60}
      - {series: 'alertmanager_config_hash{job="alertmanager", instance="c", cluster="y"}', values: 8x60}
    alert_rule_test:
      - {eval_time: 5m, alertname: AlertmanagerClusterOutOfSync}

  - name: 'LogPipelineOutputMissing: an output with another name does not replace the secondary'
    interval: 10s
    input_series:
      - {series: 'up{job="fluent-bit", instance="f"}', values: 1x60}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="f", name="primary"}', values: 0+9x60}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="f", name="debug"}', values: 0+9x60}
    alert_rule_test:
      - eval_time: 2m
        alertname: LogPipelineOutputMissing
        exp_alerts:
          - exp_labels: {severity: warning, component: fluent_bit, job: fluent-bit, instance: f}
            exp_annotations:
              description: Fluent Bit is running, but the output with the alias primary or secondary is missing.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: Fluent Bit on f does not ship every line to two backends.

  - name: 'CertificateExpiring, CertificateAuthorityExpiring: a renewed certificate does not hide another one with the same name'
    interval: 10s
    input_series:
      - series: certmanager_certificate_expiration_timestamp_seconds{job="cert-manager", instance="cm", cluster="x", namespace="a", name="web"}
        values: 781200x20
      - series: certmanager_certificate_renewal_timestamp_seconds{job="cert-manager", instance="cm", cluster="x", namespace="a", name="web"}
        values: 900000x20
      - series: certmanager_certificate_expiration_timestamp_seconds{job="cert-manager", instance="cm", cluster="x", namespace="a", name="web-ca"}
        values: 781200x20
      - series: certmanager_certificate_renewal_timestamp_seconds{job="cert-manager", instance="cm", cluster="x", namespace="a", name="web-ca"}
        values: 900000x20
      - series: certmanager_certificate_expiration_timestamp_seconds{job="cert-manager", instance="cm", cluster="x", namespace="b", name="web"}
        values: 781200x20
      - series: certmanager_certificate_renewal_timestamp_seconds{job="cert-manager", instance="cm", cluster="x", namespace="b", name="web"}
        values: -900000x20
      - series: certmanager_certificate_expiration_timestamp_seconds{job="cert-manager", instance="cm", cluster="x", namespace="b", name="web-ca"}
        values: 781200x20
      - series: certmanager_certificate_renewal_timestamp_seconds{job="cert-manager", instance="cm", cluster="x", namespace="b", name="web-ca"}
        values: -900000x20
      - series: certmanager_certificate_expiration_timestamp_seconds{job="cert-manager", instance="cm", cluster="y", namespace="a", name="web"}
        values: 781200x20
      - series: certmanager_certificate_renewal_timestamp_seconds{job="cert-manager", instance="cm", cluster="y", namespace="a", name="web"}
        values: -900000x20
      - series: certmanager_certificate_expiration_timestamp_seconds{job="cert-manager", instance="cm", cluster="y", namespace="a", name="web-ca"}
        values: 781200x20
      - series: certmanager_certificate_renewal_timestamp_seconds{job="cert-manager", instance="cm", cluster="y", namespace="a", name="web-ca"}
        values: -900000x20
    alert_rule_test:
      - eval_time: 100s
        alertname: CertificateExpiring
        exp_alerts:
          - exp_labels: {severity: warning, component: certificates, job: cert-manager, instance: cm, cluster: x, namespace: b, name: web}
            exp_annotations:
              description: The certificate should have been renewed by now. Namespace b. Seen by cert-manager on cm.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate web expires in 9d 0h 58m 20s.
          - exp_labels: {severity: warning, component: certificates, job: cert-manager, instance: cm, cluster: y, namespace: a, name: web}
            exp_annotations:
              description: The certificate should have been renewed by now. Namespace a. Seen by cert-manager on cm.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate web expires in 9d 0h 58m 20s.
      - eval_time: 100s
        alertname: CertificateAuthorityExpiring
        exp_alerts:
          - exp_labels: {severity: warning, component: certificates, job: cert-manager, instance: cm, cluster: x, namespace: b, name: web-ca}
            exp_annotations:
              description: Distribute the new CA certificate to every trust store before the new CA signs its first certificate.
                Namespace b. Seen by cert-manager on cm.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority web-ca expires in 9d 0h 58m 20s.
          - exp_labels: {severity: warning, component: certificates, job: cert-manager, instance: cm, cluster: y, namespace: a, name: web-ca}
            exp_annotations:
              description: Distribute the new CA certificate to every trust store before the new CA signs its first certificate.
                Namespace a. Seen by cert-manager on cm.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority web-ca expires in 9d 0h 58m 20s.
          - exp_labels: {severity: critical, component: certificates, job: cert-manager, instance: cm, cluster: x, namespace: b, name: web-ca}
            exp_annotations:
              description: When this CA expires, every certificate that it signed becomes invalid. Namespace b. Seen by cert-manager on cm.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority web-ca expires in 9d 0h 58m 20s.
          - exp_labels: {severity: critical, component: certificates, job: cert-manager, instance: cm, cluster: y, namespace: a, name: web-ca}
            exp_annotations:
              description: When this CA expires, every certificate that it signed becomes invalid. Namespace a. Seen by cert-manager on cm.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority web-ca expires in 9d 0h 58m 20s.

  - name: 'CertificateExpiring, CertificateAuthorityExpiring: the exact limits; an authority does not count as a certificate'
    interval: 10s
    input_series:
      - {series: 'probe_ssl_earliest_cert_expiry{job="https", instance="https://later"}', values: 1218240x60}
      - {series: 'probe_ssl_earliest_cert_expiry{job="https", instance="https://soon"}', values: 1200960x60}
      - {series: 'probe_ssl_earliest_cert_expiry{job="https", instance="https://days"}', values: 181440x60}
      - {series: 'x509_cert_not_after{job="x509", instance="h", filepath="/tls/third.pem"}', values: 777600x60}
      - {series: 'x509_cert_not_before{job="x509", instance="h", filepath="/tls/third.pem"}', values: -1814400x60}
      - {series: 'x509_cert_not_after{job="x509", instance="h", filepath="/tls/fifth.pem"}', values: 777600x60}
      - {series: 'x509_cert_not_before{job="x509", instance="h", filepath="/tls/fifth.pem"}', values: -3110400x60}
      - {series: 'x509_cert_not_after{job="x509", instance="h", filepath="/tls/ca.pem"}', values: 7784639x60}
      - {series: 'x509_cert_not_before{job="x509", instance="h", filepath="/tls/ca.pem"}', values: -86400000x60}
      - {series: 'x509_cert_not_after{job="x509", instance="h", filepath="/tls/root.pem"}', values: 1218240x60}
      - {series: 'x509_cert_not_before{job="x509", instance="h", filepath="/tls/root.pem"}', values: -86400000x60}
      - {series: 'x509_cert_not_after{job="x509", instance="h", filepath="/tls/old-ca.crt"}', values: 777600x60}
      - {series: 'x509_cert_not_before{job="x509", instance="h", filepath="/tls/old-ca.crt"}', values: -86400000x60}
    alert_rule_test:
      - eval_time: 100s
        alertname: CertificateExpiring
        exp_alerts:
          - exp_labels: {severity: warning, component: certificates, job: https, instance: 'https://soon'}
            exp_annotations:
              description: The certificate should have been renewed by now. Seen by https on https://soon.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate https://soon expires in 13d 21h 34m 20s.
          - exp_labels: {severity: warning, component: certificates, job: https, instance: 'https://days'}
            exp_annotations:
              description: The certificate should have been renewed by now. Seen by https on https://days.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate https://days expires in 2d 2h 22m 20s.
          - exp_labels: {severity: warning, component: certificates, job: x509, instance: h, filepath: /tls/fifth.pem}
            exp_annotations:
              description: The certificate should have been renewed by now. Seen by x509 on h.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate /tls/fifth.pem expires in 8d 23h 58m 20s.
      - eval_time: 100s
        alertname: CertificateAuthorityExpiring
        exp_alerts:
          - exp_labels: {severity: warning, component: certificates, job: x509, instance: h, filepath: /tls/root.pem}
            exp_annotations:
              description: Distribute the new CA certificate to every trust store before the new CA signs its first certificate.
                Seen by x509 on h.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority /tls/root.pem expires in 14d 2h 22m 20s.
          - exp_labels: {severity: warning, component: certificates, job: x509, instance: h, filepath: /tls/old-ca.crt}
            exp_annotations:
              description: Distribute the new CA certificate to every trust store before the new CA signs its first certificate.
                Seen by x509 on h.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority /tls/old-ca.crt expires in 8d 23h 58m 20s.
          - exp_labels: {severity: critical, component: certificates, job: x509, instance: h, filepath: /tls/old-ca.crt}
            exp_annotations:
              description: When this CA expires, every certificate that it signed becomes invalid. Seen by x509 on h.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-authority-expiring.md
              summary: Certificate authority /tls/old-ca.crt expires in 8d 23h 58m 20s.

  - name: 'CertificateNotReady: a new Certificate is critical only after 15 minutes, and resolves when it is issued'
    interval: 1m
    input_series:
      - {series: 'certmanager_certificate_expiration_timestamp_seconds{namespace="app", name="new"}', values: '0x17 9000000'}
    alert_rule_test:
      - {eval_time: 950s, alertname: CertificateNotReady}
      - eval_time: 970s
        alertname: CertificateNotReady
        exp_alerts:
          - exp_labels: {severity: critical, component: certificates, namespace: app, name: new}
            exp_annotations:
              description: The Secret is missing or invalid, and the issuer has not replaced it. New pods that mount the Secret cannot start or cannot
                serve TLS.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate app/new has no certificate in its Secret.
      - {eval_time: 19m, alertname: CertificateNotReady}

  - name: 'CertificateExpiring: keeps firing when the expired certificate makes the probe fail, until the certificate is renewed'
    interval: 1m
    input_series:
      - {series: 'probe_ssl_earliest_cert_expiry{job="https", instance="a"}', values: 60 stale _x7 9000000}
      - {series: 'probe_success{job="https", instance="a"}', values: 1 0x7 1}
    alert_rule_test:
      - eval_time: 8m
        alertname: CertificateExpiring
        exp_alerts:
          - exp_labels: {severity: warning, component: certificates, job: https, instance: a}
            exp_annotations:
              description: The certificate should have been renewed by now. Seen by https on a.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate a expires in -7m 0s.
          - exp_labels: {severity: critical, component: certificates, job: https, instance: a}
            exp_annotations:
              description: The certificate should have been renewed by now. Seen by https on a.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/certificate-renewal-failing.md
              summary: Certificate a has expired.
      - {eval_time: 10m, alertname: CertificateExpiring}

  - name: 'A healthy target in another namespace or cluster neither hides a fault nor causes an alert'
    interval: 1m
    input_series:
      - {series: 'up{job="vault", namespace="a", instance="v1"}', values: 1x2}
      - {series: 'vault_core_active{job="vault", namespace="a", instance="v1"}', values: 1x2}
      - {series: 'up{job="vault", namespace="b", instance="v2"}', values: 1x2}
      - {series: 'vault_core_active{job="vault", namespace="b", instance="v2"}', values: 1 0 0}
      - {series: 'alertmanager_config_hash{job="alertmanager", namespace="a", instance="m1"}', values: 1x2}
      - {series: 'alertmanager_config_hash{job="alertmanager", namespace="b", instance="m2"}', values: 2x2}
      - {series: 'up{job="fluent-bit", cluster="b", instance="f"}', values: 1x2}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", cluster="b", instance="f", name="primary"}', values: 0+9x60}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", cluster="a", instance="f", name="primary"}', values: 1x2}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", cluster="a", instance="f", name="secondary"}', values: 1x2}
    alert_rule_test:
      - {eval_time: 2m, alertname: AlertmanagerClusterOutOfSync}
      - eval_time: 2m
        alertname: VaultNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, component: vault, namespace: b}
            exp_annotations:
              description: '1 of its nodes answer, but none of them is active: quorum is lost, or no election succeeds. Vault serves no requests.'
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-down.md
              summary: Vault in the namespace b has no leader.
      - eval_time: 2m
        alertname: LogPipelineOutputMissing
        exp_alerts:
          - exp_labels: {severity: warning, component: fluent_bit, job: fluent-bit, cluster: b, instance: f}
            exp_annotations:
              description: Fluent Bit is running, but the output with the alias primary or secondary is missing.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: Fluent Bit on f does not ship every line to two backends.
