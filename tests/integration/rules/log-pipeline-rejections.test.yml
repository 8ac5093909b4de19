# Tests for promtool: the alerts about records that a backend does not accept.
rule_files:
  - ../../../roles/monitoring_rules/files/monitoring-health.rules.yml
evaluation_interval: 1m
tests:

  - name: 'LogPipelineRetrying: fires for one refused chunk, and resolves; not for a burst or an outage with its catch-up'
    interval: 1m
    input_series:
      - {series: 'fluentbit_output_retries_total{job="fluent-bit", instance="f", name="primary"}', values: 0+1x40 40x20}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="f", name="primary"}', values: 0+100x60}
      - {series: 'fluentbit_output_retries_total{job="fluent-bit", instance="burst", name="primary"}', values: 0+50x5 250x55}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="burst", name="primary"}', values: 0+100x60}
      - {series: 'fluentbit_output_retries_total{job="fluent-bit", instance="outage", name="primary"}', values: 0+50x45 2250x15}
      - {series: 'fluentbit_output_proc_records_total{job="fluent-bit", instance="outage", name="primary"}', values: 0x35 0+100x25}
    alert_rule_test:
      - {eval_time: 29m, alertname: LogPipelineRetrying}
      - eval_time: 32m
        alertname: LogPipelineRetrying
        exp_alerts:
          - exp_labels: {severity: warning, component: fluent_bit, job: fluent-bit, instance: f, name: primary}
            exp_annotations:
              description: The backend accepts some records, but has refused others for half an hour. They wait in the queue on disk.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: The primary log output of f keeps retrying some records.
      - {eval_time: 52m, alertname: LogPipelineRetrying}

  - name: 'LogPipelineUploadFailing: fires instead of LogPipelineRecordsDropped, and resolves'
    interval: 1m
    input_series:
      - {series: 'fluentbit_output_errors_total{job="fluent-bit", instance="f", name="s3"}', values: 0x4 1x30}
      - {series: 'fluentbit_output_dropped_records_total{job="fluent-bit", instance="f", name="s3"}', values: 0x4 9x30}
    alert_rule_test:
      - {eval_time: 4m, alertname: LogPipelineUploadFailing}
      - eval_time: 6m
        alertname: LogPipelineUploadFailing
        exp_alerts:
          - exp_labels: {severity: warning, component: fluent_bit, job: fluent-bit, instance: f, name: s3}
            exp_annotations:
              description: An upload failed in the last 15 minutes. The records wait on disk.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: f cannot upload log records to S3.
      - {eval_time: 6m, alertname: LogPipelineRecordsDropped}
      - {eval_time: 22m, alertname: LogPipelineUploadFailing}

  - name: 'LogPipelineUploadFailing: fires after a restart, when the output counts retries instead of errors'
    interval: 1m
    input_series:
      - {series: 'fluentbit_output_retries_total{job="fluent-bit", instance="f", name="s3"}', values: 0x4 1x30}
    alert_rule_test:
      - {eval_time: 4m, alertname: LogPipelineUploadFailing}
      - eval_time: 6m
        alertname: LogPipelineUploadFailing
        exp_alerts:
          - exp_labels: {severity: warning, component: fluent_bit, job: fluent-bit, instance: f, name: s3}
            exp_annotations:
              description: An upload failed in the last 15 minutes. The records wait on disk.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: f cannot upload log records to S3.
      - {eval_time: 6m, alertname: LogPipelineRecordsDropped}
      - {eval_time: 22m, alertname: LogPipelineUploadFailing}

  - name: 'LogPipelineRecordsDropped: fires for an unreadable OTLP request, and resolves; not for other filters'
    interval: 1m
    input_series:
      - {series: 'fluentbit_filter_drop_bytes_total{job="fluent-bit", instance="f", name="otlp-rewrite"}', values: 0x4 197x30}
      - {series: 'fluentbit_filter_drop_bytes_total{job="fluent-bit", instance="f", name="otlp-unreadable"}', values: 0x14 236x20}
      - {series: 'fluentbit_filter_drop_bytes_total{job="fluent-bit", instance="f", name="otlp-flatten"}', values: 0+50x35}
    alert_rule_test:
      - {eval_time: 4m, alertname: LogPipelineRecordsDropped}
      - eval_time: 6m
        alertname: LogPipelineRecordsDropped
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: fluent-bit, instance: f, name: otlp-rewrite}
            exp_annotations:
              description: Fluent Bit accepted an OTLP request that it cannot read, and discarded it.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-dead-letters.md
              summary: f has dropped log records for otlp-rewrite.
      - eval_time: 16m
        alertname: LogPipelineRecordsDropped
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: fluent-bit, instance: f, name: otlp-unreadable}
            exp_annotations:
              description: Fluent Bit accepted an OTLP request that it cannot read, and discarded it.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-dead-letters.md
              summary: f has dropped log records for otlp-unreadable.
      - {eval_time: 22m, alertname: LogPipelineRecordsDropped}

  - name: 'LogPipelineDeadLetters: fires until the replay'
    interval: 1m
    input_series:
      - {series: 'log_dead_letters_bytes{job="node", instance="f", name="primary"}', values: 0x2 4096x5 0x5}
      - {series: 'log_dead_letters_bytes{job="node", instance="f", name="secondary"}', values: 0x14}
    alert_rule_test:
      - {eval_time: 2m, alertname: LogPipelineDeadLetters}
      - eval_time: 8m
        alertname: LogPipelineDeadLetters
        exp_alerts:
          - exp_labels: {severity: warning, component: fluent_bit, job: node, instance: f, name: primary}
            exp_annotations:
              description: The records are missing from that backend until an operator replays them.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-dead-letters.md
              summary: f holds log records that the primary backend did not accept.
      - {eval_time: 10m, alertname: LogPipelineDeadLetters}

  - name: 'LogPipelineDeadLetterLimit: fires after a deletion, and for a timer that stopped'
    interval: 1m
    input_series:
      - {series: 'log_dead_letters_last_discard_timestamp_seconds{job="node", instance="f"}', values: 0x9 600x40}
      - {series: 'log_dead_letters_last_run_timestamp_seconds{job="node", instance="f"}', values: 0+60x20 1200x30}
    alert_rule_test:
      - {eval_time: 9m, alertname: LogPipelineDeadLetterLimit}
      - eval_time: 11m
        alertname: LogPipelineDeadLetterLimit
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: node, instance: f}
            exp_annotations:
              description: Either the timer deletes the oldest dead letters, or it has not run for ten minutes and the queue can fill the disk.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-dead-letters.md
              summary: The dead-letter queue of f is full, or its limit is not enforced.
      - {eval_time: 29m, alertname: LogPipelineDeadLetterLimit}
      - eval_time: 32m
        alertname: LogPipelineDeadLetterLimit
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: node, instance: f}
            exp_annotations:
              description: Either the timer deletes the oldest dead letters, or it has not run for ten minutes and the queue can fill the disk.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-dead-letters.md
              summary: The dead-letter queue of f is full, or its limit is not enforced.

  - name: 'LokiDiscardingSamples: fires when Loki refuses a new stream for the first time'
    interval: 1m
    input_series:
      - {series: 'loki_discarded_samples_total{job="loki", instance="l", reason="stream_limit"}', values: _x10 5x10}
    alert_rule_test:
      - {eval_time: 9m, alertname: LokiDiscardingSamples}
      - eval_time: 11m
        alertname: LokiDiscardingSamples
        exp_alerts:
          - exp_labels: {severity: warning, component: loki, job: loki, instance: l, reason: stream_limit}
            exp_annotations:
              description: Fluent Bit retries lines that exceed a rate limit. Lines that Loki discards for another reason are missing from Loki.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/loki-not-ready.md
              summary: Loki on l discards log lines (stream_limit).
