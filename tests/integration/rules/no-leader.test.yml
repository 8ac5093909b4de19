---
# VaultNoLeader needs evidence that its targets can show the leader. Each case is a cluster. The metrics are simulated.
rule_files:
  - ../../../roles/monitoring_rules/files/monitoring-health.rules.yml
evaluation_interval: 10s
tests:
  - name: A healthy cluster whose leader is no target, and nodes that were never initialized
    interval: 10s
    input_series:
      - {series: 'up{job="vault", instance="a", cluster="standby"}', values: 1x40}
      - {series: 'vault_core_active{job="vault", instance="a", cluster="standby"}', values: 0x40}
      - {series: 'vault_raft_rpc_appendEntries_count{job="vault", instance="a", cluster="standby"}', values: 1+50x40}
      - {series: 'up{job="vault", instance="a", cluster="standby-without-raft"}', values: 1x40}
      - {series: 'vault_core_active{job="vault", instance="a", cluster="standby-without-raft"}', values: 0x40}
      - {series: 'up{job="vault", instance="a", cluster="moved"}', values: 1x40}
      - {series: 'vault_core_active{job="vault", instance="a", cluster="moved"}', values: 1x9 0x30}
      - {series: 'vault_raft_rpc_appendEntries_count{job="vault", instance="a", cluster="moved"}', values: _x10 1+50x30}
      # The balancer leads to the leader, to two standby nodes in turn, and so on.
      - {series: 'up{job="vault", instance="a", cluster="balancer"}', values: 1x40}
      - {series: 'vault_core_active{job="vault", instance="a", cluster="balancer"}', values: 1x9 0x7 1x9 0x12}
      - series: vault_raft_rpc_appendEntries_count{job="vault", instance="a", cluster="balancer"}
        values: _x10 900 100 1000 200 1100 300 1200 400 stale _x9 1800+50x12
      - {series: 'probe_http_status_code{job="vault-health", instance="a", cluster="probed-balancer"}', values: 200x9 429x7 200x9 429x12}
      - {series: 'up{job="vault-health", instance="a", cluster="probed-balancer"}', values: 1x40}
      - {series: 'probe_http_status_code{job="vault-health", instance="a", cluster="probed-standbys"}', values: 429x40}
      - {series: 'probe_http_status_code{job="vault-health", instance="b", cluster="probed-standbys"}', values: 429x40}
      - {series: 'up{job="vault", instance="a", cluster="new"}', values: 1x40}
      - {series: 'vault_core_active{job="vault", instance="a", cluster="new"}', values: 0x40}
      - {series: 'probe_http_status_code{job="vault-health", instance="a", cluster="new"}', values: 501x40}
      - {series: 'probe_http_status_code{job="vault-health", instance="b", cluster="new"}', values: 501x40}
      # Without disable_hostname, the node's own leadership has no known metric.
      - {series: 'up{job="vault", instance="h", cluster="host-in-the-name"}', values: 1x40}
      - {series: 'vault_raft_rpc_appendEntries_count{job="vault", instance="h", cluster="host-in-the-name"}', values: 1+50x9 451x30}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertname="VaultNoLeader", alertstate="firing"}[1h])', eval_time: 400s}

  - name: Quorum is lost after 100 s, and the leader was never a target
    interval: 10s
    input_series:
      - {series: 'up{job="vault", instance="a", cluster="standby"}', values: 1x20}
      - {series: 'vault_core_active{job="vault", instance="a", cluster="standby"}', values: 0x20}
      - {series: 'vault_raft_rpc_appendEntries_count{job="vault", instance="a", cluster="standby"}', values: 1+50x10 501x9}
      # The counter of the second node ends with a rise.
      - {series: 'up{job="vault", instance="b", cluster="standby"}', values: 1x10 0x9}
      - {series: 'vault_raft_rpc_appendEntries_count{job="vault", instance="b", cluster="standby"}', values: 1+50x10 stale}
      - {series: 'probe_http_status_code{job="vault-health", instance="a", cluster="probed"}', values: 429x10 474x9}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="VaultNoLeader", alertstate="firing"})
        eval_time: 140s
        exp_samples:
          - {labels: '{cluster="standby"}', value: 1}
          - {labels: '{cluster="probed"}', value: 1}
