# Tests for promtool: faults that last for hours. Evaluating the rules every 10 s would take seconds of CPU time for each.
rule_files:
  - ../../../roles/monitoring_rules/files/monitoring-health.rules.yml
evaluation_interval: 30s
tests:

  - name: A job that is lost still fires after hours, and a rolling update with a surge never does
    interval: 1m
    input_series:
      - {series: 'up{job="node", instance="a"}', values: '1x200'}
      - {series: 'up{job="spire-server", instance="a"}', values: '1x20 stale'}
      - {series: 'up{job="loki", instance="old-1"}', values: '1x32 stale'}
      - {series: 'up{job="loki", instance="old-2"}', values: '1x34 stale'}
      - {series: 'up{job="loki", instance="new-1"}', values: '_x30 1x170'}
      - {series: 'up{job="loki", instance="new-2"}', values: '_x31 1x170'}
    promql_expr_test:
      - eval_time: 3h
        expr: group by (job) (ALERTS{alertname="MonitoringTargetVanished", alertstate="firing"})
        exp_samples:
          - {labels: '{job="spire-server"}', value: 1}
      - eval_time: 3h
        expr: group by (job) (count_over_time(ALERTS{alertname="MonitoringTargetVanished", alertstate="firing"}[1d]))
        exp_samples:
          - {labels: '{job="spire-server"}', value: 1}

  - name: One of two targets is lost; the configured number decides if there is one
    interval: 1m
    input_series:
      - {series: 'up{job="vault", instance="a"}', values: '1x100'}
      - {series: 'up{job="vault", instance="b"}', values: '1x20 stale'}
      - {series: 'up{job="loki", instance="a"}', values: '1x100'}
      - {series: 'up{job="loki", instance="b"}', values: '1x20 stale'}
      - {series: 'security:job_targets:expected{job="loki"}', values: '2x100'}
      - {series: 'up{job="node", instance="a"}', values: '1x20 stale'}
      - {series: 'security:job_targets:expected{job="node"}', values: '0x100'}
      - {series: 'security:job_targets:expected{job="spire-agent"}', values: '1x100'}
    promql_expr_test:
      - eval_time: 23m
        expr: group by (job) (ALERTS{alertname="MonitoringTargetVanished", alertstate="firing"})
        exp_samples:
          - {labels: '{job="vault"}', value: 1}
          - {labels: '{job="loki"}', value: 1}
          - {labels: '{job="spire-agent"}', value: 1}
      - eval_time: 90m
        expr: group by (job) (ALERTS{alertname="MonitoringTargetVanished", alertstate="firing"})
        exp_samples:
          - {labels: '{job="loki"}', value: 1}
          - {labels: '{job="spire-agent"}', value: 1}

  - name: A silent input keeps its alert after a restart of Fluent Bit
    interval: 1m
    input_series:
      - {series: 'fluentbit_input_records_total{job="fluent-bit", instance="a", name="tail.0"}', values: '0+60x40 2400x130 stale 0x20'}
      - {series: 'fluentbit_input_records_total{job="fluent-bit", instance="a", name="tail.1"}', values: '0+60x171 stale 0+60x20'}
    promql_expr_test:
      - eval_time: 190m
        expr: group by (name) (ALERTS{alertname="LogPipelineInputSilent", alertstate="firing"})
        exp_samples:
          - {labels: '{name="tail.0"}', value: 1}

  - name: 'VaultSealed: still fires hours after the node has stopped exporting the metric'
    interval: 1m
    input_series:
      - {series: 'up{job="vault", instance="vault-1"}', values: 1x300}
      - {series: 'vault_core_unsealed{job="vault", instance="vault-1"}', values: 1x9 0x29 stale}
    alert_rule_test:
      - eval_time: 5h
        alertname: VaultSealed
        exp_alerts:
          - exp_labels: {severity: critical, component: vault, job: vault, instance: vault-1}
            exp_annotations:
              description: The node is running, but serves no requests. If it uses auto-unseal, the KMS is unreachable. Otherwise, the node
                was restarted or an operator sealed it.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-sealed.md
              summary: Vault on vault-1 is sealed.
