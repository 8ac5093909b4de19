---
# Tests for promtool: each alert fires with the expected annotations, does not flap, and does not fire without cause.
rule_files: [../../../roles/vault_canary/files/vault-canary.rules.yml]
evaluation_interval: 10s

tests:
  - name: One cluster fails in changing steps and in every other run, and the other cluster is healthy
    interval: 1m
    input_series:
      - {series: 'vault_canary_step_failed{cluster="a",instance="mon",vault="prod",step="login"}', values: 0 1 0 0 0 1 0x10}
      - {series: 'vault_canary_step_failed{cluster="a",instance="mon",vault="prod",step="write"}', values: 0 0 1 0 0 0 0 1 0x8}
      - {series: 'vault_canary_step_failed{cluster="b",instance="mon",vault="prod",step="login"}', values: 0x16}
    alert_rule_test:
      - {eval_time: 50s, alertname: VaultRequestsFailing}
      - eval_time: 1m
        alertname: VaultRequestsFailing
        exp_alerts:
          - exp_labels: {severity: critical, cluster: a, instance: mon, vault: prod}
            exp_annotations:
              summary: Vault prod fails the requests of the canary on mon.
              description: The step login failed or timed out. Applications are probably affected too, even if sys/health reports no problem.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-requests-failing.md
      - {eval_time: 14m, alertname: VaultRequestsFailing}
    promql_expr_test:
      # One series fires in all 48 evaluations.
      - expr: count_over_time(ALERTS{alertname="VaultRequestsFailing",alertstate="firing"}[475s])
        eval_time: 8m50s
        exp_samples:
          - {labels: '{alertname="VaultRequestsFailing",alertstate="firing",severity="critical",cluster="a",instance="mon",vault="prod"}', value: 48}

  - name: One canary misses a run, one stops, one loses its metrics, and one cluster has no canary
    interval: 1m
    input_series:
      - {series: 'up{job="vault",cluster="a"}', values: 1x80}
      - {series: 'up{job="vault",cluster="lost"}', values: 1x80}
      - {series: 'up{job="vault",cluster="never"}', values: 1x80}
      - {series: 'vault_canary_last_run_timestamp_seconds{cluster="a",instance="healthy",vault="a"}', values: 0 60 60 180+60x77}
      - {series: 'vault_canary_last_run_timestamp_seconds{cluster="a",instance="stopped",vault="a"}', values: 0x80}
      - {series: 'vault_canary_last_run_timestamp_seconds{cluster="a",instance="retired",vault="a"}', values: 0 stale}
      - {series: 'vault_canary_last_run_timestamp_seconds{cluster="lost",instance="lost",vault="lost"}', values: 0 stale}
    promql_expr_test:
      - expr: count by (cluster, instance) (ALERTS{alertname="VaultCanarySilent",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="never"}', value: 1}]
      - expr: count by (cluster, instance) (ALERTS{alertname="VaultCanarySilent",alertstate="firing"})
        eval_time: 5m10s
        exp_samples: &silent
          - {labels: '{cluster="a",instance="stopped"}', value: 1}
          - {labels: '{cluster="lost"}', value: 1}
          - {labels: '{cluster="never"}', value: 1}
      - {expr: 'count by (cluster, instance) (ALERTS{alertname="VaultCanarySilent",alertstate="firing"})', eval_time: 70m, exp_samples: *silent}

  - name: No canary has ever reported, and Prometheus does not scrape Vault
    interval: 1m
    input_series:
      - {series: 'up{job="node"}', values: 1x5}
    alert_rule_test:
      - {eval_time: 1m50s, alertname: VaultCanarySilent}
      - eval_time: 2m
        alertname: VaultCanarySilent
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: The Vault canary reports no current result.
              description: The canary has stopped or has never reported. VaultRequestsFailing cannot detect a new failure without it.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-requests-failing.md

  - name: Prometheus stops ingesting
    interval: 1m
    input_series:
      - {series: 'up{job="vault"}', values: 1x2}
      - {series: 'vault_canary_last_run_timestamp_seconds{instance="mon",vault="prod"}', values: 0+60x2}
    alert_rule_test:
      - {eval_time: 6m, alertname: VaultCanarySilent}
      - {eval_time: 10m, alertname: VaultCanarySilent}

  - name: A canary on a stopped standby is quiet, unless the active site has none
    interval: 1m
    input_series:
      - {series: 'vault_canary_last_run_timestamp_seconds{cluster="both",instance="a1",vault="a1"}', values: 0+60x5}
      - {series: 'vault_canary_step_failed{cluster="both",instance="a1",vault="a1",step="login"}', values: 0x5}
      - {series: 'vault_canary_last_run_timestamp_seconds{cluster="both",instance="b1",vault="b1"}', values: 0+60x5}
      - {series: 'vault_canary_standby{cluster="both",instance="b1",vault="b1"}', values: 1x5}
      - {series: 'vault_canary_last_run_timestamp_seconds{cluster="one",instance="b1",vault="b1"}', values: 0+60x5}
      - {series: 'vault_canary_standby{cluster="one",instance="b1",vault="b1"}', values: 1x5}
      - {series: 'up{job="node"}', values: 1x5}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname=~"VaultCanarySilent|VaultRequestsFailing",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="one"}', value: 1}]
