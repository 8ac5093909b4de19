# Tests for promtool: metrics that could hide a fault, or fire an alert without one. Each query lists the firing alerts.
rule_files:
  - ../../../roles/monitoring_rules/files/monitoring-health.rules.yml
evaluation_interval: 10s
tests:

  - name: A Prometheus that stores no samples stops its heartbeat and reports only itself
    interval: 10s
    input_series:
      - {series: 'up{job="prometheus", instance="a"}', values: '1x12 _x60 1x12'}
      - {series: 'up{job="alertmanager", instance="a"}', values: '1x12 _x60 1x12'}
      - {series: 'up{job="vault", instance="a"}', values: '1x12 _x60 1x12'}
      - {series: 'up{job="fluent-bit", instance="a"}', values: '1x12 _x60 1x12'}
      - {series: 'up{job="loki", instance="a"}', values: '1x12 _x60 1x12'}
    promql_expr_test:
      - eval_time: 2m
        expr: &firing >-
          group by (alertname) (ALERTS{alertstate="firing",
          alertname=~"Watchdog|PrometheusNotIngesting|PrometheusDown|AlertmanagerDown|VaultDown|LogPipelineDown|LokiNotReady|MonitoringTargetVanished"})
        exp_samples:
          - {labels: '{alertname="Watchdog"}', value: 1}
      - eval_time: 3m30s
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PrometheusNotIngesting"}', value: 1}
      - eval_time: 14m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="Watchdog"}', value: 1}
      - eval_time: 14m
        expr: >-
          group by (alertname) (count_over_time(ALERTS{
          alertname=~"Watchdog|PrometheusNotIngesting|PrometheusDown|AlertmanagerDown|VaultDown|LogPipelineDown|LokiNotReady|MonitoringTargetVanished",
          alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{alertname="Watchdog"}', value: 1}
          - {labels: '{alertname="PrometheusNotIngesting"}', value: 1}

  - name: Adding the cluster label to a job does not lose the job
    interval: 10s
    input_series:
      - {series: 'up{job="vault", instance="a"}', values: '1x20 stale'}
      - {series: 'up{job="vault", instance="a", cluster="prod"}', values: '_x20 1x40'}
    promql_expr_test:
      - eval_time: 9m
        expr: group by (job) (count_over_time(ALERTS{alertname="MonitoringTargetVanished", alertstate="firing"}[1d]))

  - name: A crash loop between two scrapes
    interval: 10s
    input_series:
      - {series: 'up{job="vault", instance="a"}', values: '1x30'}
      - {series: 'process_start_time_seconds{job="vault", instance="a"}', values: '1x5 60+10x20'}
    promql_expr_test:
      - eval_time: 90s
        expr: group by (job) (ALERTS{alertname="MonitoringTargetFlapping", alertstate="firing"})
        exp_samples:
          - {labels: '{job="vault"}', value: 1}

  - name: The first failure of SPIRE fires; an old failure does not, after a missed scrape or on a newly scraped target
    interval: 10s
    input_series:
      - {series: 'up{job="spire-server", instance="first"}', values: '1x60'}
      - {series: 'process_start_time_seconds{job="spire-server", instance="first"}', values: '-9000x60'}
      - {series: 'spire_server_svid_rotate{job="spire-server", instance="first", status="Internal"}', values: '_x30 1x30'}
      - {series: 'up{job="spire-server", instance="restarted"}', values: '1x10 0x18 1x30'}
      - {series: 'process_start_time_seconds{job="spire-server", instance="restarted"}', values: '-9000x10 stale _x18 295x30'}
      - {series: 'spire_server_svid_rotate{job="spire-server", instance="restarted", status="Internal"}', values: '_x30 1x30'}
      - {series: 'up{job="spire-server", instance="missed"}', values: '1x20 0x5 1x40'}
      - {series: 'process_start_time_seconds{job="spire-server", instance="missed"}', values: '-9000x20 stale _x5 -9000x40'}
      - {series: 'spire_server_svid_rotate{job="spire-server", instance="missed", status="Internal"}', values: '4x20 stale _x5 4x40'}
      - {series: 'up{job="spire-server", instance="new"}', values: '_x30 1x30'}
      - {series: 'process_start_time_seconds{job="spire-server", instance="new"}', values: '_x30 -9000x30'}
      - {series: 'spire_server_svid_rotate{job="spire-server", instance="new", status="Internal"}', values: '_x30 4x30'}
    promql_expr_test:
      - eval_time: 9m
        expr: group by (instance) (count_over_time(ALERTS{alertname="CertificateRenewalFailing", alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{instance="first"}', value: 1}
          - {labels: '{instance="restarted"}', value: 1}

  - name: A host name is not the name of a CA
    interval: 10s
    input_series:
      - {series: 'x509_cert_not_after{filepath="/tls/www.example.ca.crt"}', values: '5000000x9'}
      - {series: 'x509_cert_not_after{filepath="/tls/ca.example.com.crt"}', values: '5000000x9'}
      - {series: 'x509_cert_not_after{filepath="/etc/ca-trust/shop.pem"}', values: '5000000x9'}
      - {series: 'x509_cert_not_after{filepath="/tls/root.ca.crt"}', values: '5000000x9'}
      - {series: 'x509_cert_not_after{filepath="/tls/example.com-ca.pem"}', values: '5000000x9'}
      - {series: 'x509_cert_not_after{filepath="/tls/rootCA.pem"}', values: '5000000x9'}
      - {series: 'x509_cert_not_after{filepath="/tls/shop-example-ca.crt", subject_CN="shop.example.ca"}', values: '5000000x9'}
      - {series: 'x509_cert_not_before{filepath="/tls/shop-example-ca.crt", subject_CN="shop.example.ca"}', values: '0x9'}
      - {series: 'x509_cert_not_after{filepath="/tls/root-page.crt", is_ca="false"}', values: '5000000x9'}
      - {series: 'x509_cert_not_after{filepath="/tls/issuer.crt", is_ca="true"}', values: '5000000x9'}
    promql_expr_test:
      - eval_time: 1m
        expr: group by (filepath) (ALERTS{alertname="CertificateAuthorityExpiring", alertstate="firing"})
        exp_samples:
          - {labels: '{filepath="/tls/root.ca.crt"}', value: 1}
          - {labels: '{filepath="/tls/example.com-ca.pem"}', value: 1}
          - {labels: '{filepath="/tls/rootCA.pem"}', value: 1}
          - {labels: '{filepath="/tls/issuer.crt"}', value: 1}

  - name: Vault reports its own cluster name, and the target has none
    interval: 10s
    input_series:
      - {series: 'up{job="vault", instance="a"}', values: '1x20'}
      - {series: 'up{job="vault", instance="b"}', values: '1x20'}
      - {series: 'vault_core_active{job="vault", instance="a", cluster="vault-cluster-1"}', values: '1x20'}
      - {series: 'vault_core_unsealed{job="vault", instance="b", cluster="vault-cluster-1"}', values: '0x20'}
    promql_expr_test:
      - eval_time: 3m
        expr: group by (alertname) (count_over_time(ALERTS{alertname=~"VaultSealed|VaultNoLeader|VaultMultipleLeaders", alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{alertname="VaultSealed"}', value: 1}

  - name: A quiet host resolves its alert with the first delivered record
    interval: 10s
    input_series:
      - {series: 'up{job="fluent-bit", instance="a"}', values: '1x90'}
      - {series: 'fluentbit_input_records_total{job="fluent-bit", instance="a", name="tail.0"}', values: '0x10 1x80'}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="a", name="primary"}', values: '0x60 1x30'}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="a", name="secondary"}', values: '0x10 1x80'}
    promql_expr_test:
      - eval_time: 10m
        expr: group by (name) (ALERTS{alertname="LogPipelineDown", alertstate="firing"})
        exp_samples:
          - {labels: '{name="primary"}', value: 1}
      - eval_time: 620s
        expr: group by (name) (ALERTS{alertname="LogPipelineDown", alertstate="firing"})

  - name: Both outputs lag, and the alerts resolve after the recovery
    interval: 10s
    input_series:
      - {series: 'fluentbit_input_records_total{job="fluent-bit", instance="a", name="tail.0"}', values: '0+100x90'}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="a", name="primary"}', values: '0+10x30 400+100x60'}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="a", name="secondary"}', values: '0+10x30 400+100x60'}
    promql_expr_test:
      - eval_time: 2m
        expr: group by (name) (ALERTS{alertname=~"LogPipelinePrimaryLagging|LogPipelineSecondaryLagging", alertstate="firing"})
        exp_samples:
          - {labels: '{name="primary"}', value: 1}
          - {labels: '{name="secondary"}', value: 1}
      - eval_time: 11m
        expr: group by (name) (ALERTS{alertname=~"LogPipelinePrimaryLagging|LogPipelineSecondaryLagging", alertstate="firing"})

  - name: All inputs of a quiet host are silent for an hour
    interval: 1m
    input_series:
      - {series: 'fluentbit_input_records_total{job="fluent-bit", instance="a", name="heartbeat"}', values: '0+12x70'}
      - {series: 'fluentbit_input_records_total{job="fluent-bit", instance="a", name="tail.0"}', values: '5x70'}
      - {series: 'fluentbit_input_records_total{job="fluent-bit", instance="b", name="tail.0"}', values: '5x70'}
      - {series: 'fluentbit_input_records_total{job="fluent-bit", instance="b", name="systemd.1"}', values: '5x30 6x40'}
    promql_expr_test:
      - eval_time: 59m
        expr: group by (instance) (ALERTS{alertname="LogPipelineInputSilent", alertstate="firing"})
      - eval_time: 62m
        expr: group by (instance) (ALERTS{alertname="LogPipelineInputSilent", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="a"}', value: 1}

  - name: A Vault without cluster_name keeps an outdated series without a name
    interval: 10s
    input_series:
      - {series: 'up{job="vault", cluster="prod", instance="leader"}', values: '1x30'}
      - {series: 'up{job="vault", cluster="prod", instance="sealed"}', values: '1x30'}
      - {series: 'up{job="vault", cluster="prod", instance="restarted"}', values: '1x30'}
      - {series: 'vault_core_unsealed{job="vault", cluster="prod", instance="leader"}', values: '0x30'}
      - {series: 'vault_core_unsealed{job="vault", cluster="prod", instance="leader", exported_cluster="vault-cluster-1"}', values: '1x30'}
      - {series: 'vault_core_unsealed{job="vault", cluster="prod", instance="sealed"}', values: '1x30'}
      - {series: 'vault_core_unsealed{job="vault", cluster="prod", instance="sealed", exported_cluster="vault-cluster-1"}', values: '0x30'}
      - {series: 'vault_core_unsealed{job="vault", cluster="prod", instance="restarted", exported_cluster="vault-cluster-1"}', values: '1x5 0 stale'}
      - {series: 'vault_core_unsealed{job="vault", cluster="prod", instance="restarted"}', values: '_x7 1x25'}
    promql_expr_test:
      - eval_time: 5m
        expr: group by (instance) (count_over_time(ALERTS{alertname="VaultSealed", alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{instance="sealed"}', value: 1}

  - name: An old metrics file after a boot
    interval: 10s
    input_series:
      - {series: 'log_dead_letters_last_run_timestamp_seconds{instance="booted"}', values: '-9000x20'}
      - {series: 'log_dead_letters_last_run_timestamp_seconds{instance="running"}', values: '-9000x20'}
      - {series: 'node_boot_time_seconds{instance="booted"}', values: '-30x20'}
      - {series: 'node_boot_time_seconds{instance="running"}', values: '-90000x20'}
    promql_expr_test:
      - eval_time: 3m
        expr: group by (instance) (count_over_time(ALERTS{alertname="LogPipelineDeadLetterLimit", alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{instance="running"}', value: 1}

  - name: The job of Alertmanager also has the targets of a configuration reloader
    interval: 10s
    input_series:
      - {series: 'up{job="alertmanager", instance="a:9093"}', values: '1x20'}
      - {series: 'up{job="alertmanager", instance="a:8080"}', values: '1x20'}
      - {series: 'alertmanager_cluster_members{job="alertmanager", instance="a:9093"}', values: '1x20'}
    promql_expr_test:
      - eval_time: 3m
        expr: ALERTS{alertname="AlertmanagerClusterOutOfSync"}
