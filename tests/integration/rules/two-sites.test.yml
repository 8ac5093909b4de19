---
# Tests for promtool: a stopped standby is not down, before and after a failover, and hides no other node.
rule_files: [../../../roles/monitoring_rules/files/monitoring-health.rules.yml]
evaluation_interval: 10s

tests:
  - name: Site B takes over after five minutes, and its node fails five minutes later
    interval: 1m
    input_series:
      - {series: 'up{job="vault",cluster="c",instance="a1:8200"}', values: 1x4 0x10}
      - {series: 'up{job="vault",cluster="c",instance="b1:8200"}', values: 0x4 1x4 0x5}
      - {series: 'vault_site_active{cluster="c",instance="a1:9100"}', values: 1x4 0x10}
      - {series: 'vault_site_active{cluster="c",instance="b1:9100"}', values: 0x4 1x10}
      - {series: 'vault_site_stopped{cluster="c",instance="a1:9100",vault_host="a1"}', values: _x5 1x10}
      - {series: 'vault_site_stopped{cluster="c",instance="b1:9100",vault_host="b1"}', values: 1x4 stale}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertname="VaultDown"}[1h])', eval_time: 9m50s}
      - expr: count by (instance) (ALERTS{alertname="VaultDown",alertstate="firing"})
        eval_time: 10m20s
        exp_samples: [{labels: '{instance="b1:8200"}', value: 1}]

  - name: Targets match by any name of the stopped host, but not in another cluster
    interval: 1m
    input_series:
      - {series: 'vault_site_stopped{cluster="c",instance="b1.example:9100",vault_host="b1"}', values: 1 stale}
      - {series: 'vault_site_stopped{cluster="c",instance="b1.example:9100",vault_host="2001:db8::1"}', values: 1 stale}
      - {series: 'vault_site_stopped{instance="192.0.2.2:9100",vault_host="b2"}', values: 1x5}
      - {series: 'up{job="vault",cluster="c",instance="b1"}', values: 0x5}
      - {series: 'up{job="vault",cluster="c",instance="b1.example:8200"}', values: 0x5}
      - {series: 'up{job="vault",cluster="c",instance="[2001:db8::1]:8200"}', values: 0x5}
      - {series: 'up{job="vault",cluster="c",instance="192.0.2.2:8200"}', values: 0x5}
      - {series: 'up{job="vault-health",cluster="c",instance="https://b1:8200/v1/sys/health"}', values: 1x5}
      - {series: 'probe_http_status_code{job="vault-health",cluster="c",instance="https://b1:8200/v1/sys/health"}', values: 0x5}
      - {series: 'up{job="vault",cluster="c",instance="b11:8200"}', values: 0x5}
      - {series: 'up{job="vault",cluster="other",instance="b1:8200"}', values: 0x5}
    promql_expr_test:
      - expr: count by (cluster, instance) (ALERTS{alertname="VaultDown"})
        eval_time: 5m
        exp_samples:
          - {labels: '{cluster="c",instance="b11:8200"}', value: 1}
          - {labels: '{cluster="other",instance="b1:8200"}', value: 1}

  - name: Non-voters are quiet, and an old site that returns is a second leader
    interval: 1m
    input_series:
      - {series: 'probe_http_status_code{job="vault-health",cluster="c",instance="a1"}', values: 429x4 200x5}
      - {series: 'probe_http_status_code{job="vault-health",cluster="c",instance="b1"}', values: 200x10}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertname=~"VaultMultipleLeaders|VaultNoLeader|VaultNodeLost"}[1h])', eval_time: 4m}
      - expr: count by (cluster) (ALERTS{alertname="VaultMultipleLeaders",alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{cluster="c"}', value: 1}]
