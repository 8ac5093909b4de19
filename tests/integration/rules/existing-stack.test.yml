---
# Simulated targets that the collection did not configure.
rule_files: [../../../roles/monitoring_rules/files/monitoring-health.rules.yml]
evaluation_interval: 10s
tests:
  - name: Neither a missing Grafana nor outputs with other names fire an alert, but a dead backend does
    interval: 10s
    input_series:
      - {series: 'up{job="fluent-bit", instance="f"}', values: 1x60}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="f", name="es.0"}', values: 0+10x30 300x29}
      - {series: 'fluentbit_output_retries_total{job="fluent-bit", instance="f", name="es.0"}', values: 0x30 1+1x29}
    promql_expr_test:
      - {eval_time: 5m, expr: 'ALERTS{alertname=~"GrafanaDown|LogPipelineOutputMissing|LogPipelineDown"}'}
      - eval_time: 390s
        expr: count by (name) (ALERTS{alertname="LogPipelineDown", alertstate="firing"})
        exp_samples: [{labels: '{name="es.0"}', value: 1}]

  - name: A Grafana that disappears is reported
    interval: 10s
    input_series:
      - {series: 'up{job="prometheus", instance="p"}', values: 1x30}
      - {series: 'up{job="grafana", instance="g"}', values: 1x10 stale}
    promql_expr_test:
      - eval_time: 4m
        expr: count by (job) (ALERTS{alertname="MonitoringTargetVanished", alertstate="firing"})
        exp_samples: [{labels: '{job="grafana"}', value: 1}]
