---
# VaultNoLeader outlasts the range of its recording rule. Days need a longer step than the other files have. The metrics are simulated.
rule_files:
  - ../../../roles/monitoring_rules/files/monitoring-health.rules.yml
evaluation_interval: 4m
tests:
  - name: Quorum stays lost for two days, and the service discovery drops the dead nodes
    interval: 4m
    input_series:
      - {series: 'up{job="vault", instance="a", cluster="scraped"}', values: 1x720}
      - {series: 'vault_core_active{job="vault", instance="a", cluster="scraped"}', values: 1 0x10 stale}
      - {series: 'up{job="vault-health", instance="a", cluster="probed"}', values: 1x720}
      - {series: 'probe_http_status_code{job="vault-health", instance="a", cluster="probed"}', values: 429x720}
      - {series: 'probe_http_status_code{job="vault-health", instance="b", cluster="probed"}', values: 200 stale}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="VaultNoLeader", alertstate="firing"})
        eval_time: 2d
        exp_samples:
          - {labels: '{cluster="scraped"}', value: 1}
          - {labels: '{cluster="probed"}', value: 1}
