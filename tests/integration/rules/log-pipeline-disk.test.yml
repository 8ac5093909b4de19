---
# Tests for promtool: the alerts about the disk and the queues of Fluent Bit.
rule_files:
  - ../../../roles/monitoring_rules/files/monitoring-health.rules.yml
evaluation_interval: 10s
tests:

  - name: 'LogPipelineInputStalled: fires if the heartbeat stops, and resolves; not for a quiet host, a missed scrape or a restart'
    interval: 10s
    input_series:
      - {series: 'fluentbit_input_records_total{job="fluent-bit", instance="f", name="heartbeat"}', values: 0+2x10 20x14 22+2x15}
      - {series: 'fluentbit_input_records_total{job="fluent-bit", instance="quiet", name="heartbeat"}', values: 0+2x9 _ 22+2x4 stale _ 0+2x25}
      - {series: 'fluentbit_input_records_total{job="fluent-bit", instance="quiet", name="files.0"}', values: 7x40}
    alert_rule_test:
      - {eval_time: 160s, alertname: LogPipelineInputStalled}
      - eval_time: 180s
        alertname: LogPipelineInputStalled
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: fluent-bit, instance: f, name: heartbeat}
            exp_annotations:
              description: >-
                Fluent Bit has not stored its own heartbeat record for a minute. If the file system of the queue is full,
                every new line is lost for all outputs.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-disk-full.md
              summary: Fluent Bit on f cannot store new records.
      - {eval_time: 270s, alertname: LogPipelineInputStalled}

  - name: 'LogPipelineQueueFilling: fires for the size limit and for the chunk limit, and resolves'
    interval: 10s
    input_series:
      - {series: 'fluentbit_output_chunk_available_capacity_percent{job="fluent-bit", instance="f", name="primary"}', values: 25x9 24x9 100x9}
      - {series: 'fluentbit_output_chunk_available_capacity_percent{job="fluent-bit", instance="f", name="local"}', values: 100x30}
      - {series: 'fluentbit_storage_fs_chunks{job="fluent-bit", instance="quiet"}', values: 12288x9 12289x9 1x9}
    alert_rule_test:
      - {eval_time: 120s, alertname: LogPipelineQueueFilling}
      - eval_time: 130s
        alertname: LogPipelineQueueFilling
        exp_alerts:
          - exp_labels: {severity: warning, component: fluent_bit, job: fluent-bit, instance: f, name: primary}
            exp_annotations:
              description: >-
                At its size limit, Fluent Bit drops the oldest records. At 16,384 waiting chunks, every output stops.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: The primary log queue of f is almost full.
          - exp_labels: {severity: warning, component: fluent_bit, job: fluent-bit, instance: quiet}
            exp_annotations:
              description: >-
                At its size limit, Fluent Bit drops the oldest records. At 16,384 waiting chunks, every output stops.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-down.md
              summary: The log queue of quiet is almost full.
      - {eval_time: 230s, alertname: LogPipelineQueueFilling}

  - name: 'LogPipelineDiskLow, LogPipelineDiskFull: fire for space and inodes; not for other hosts, or for large, tiny, read-only or boot file systems'
    interval: 10s
    input_series:
      - {series: 'up{job="fluent-bit", instance="f:2020"}', values: 1x40}
      - {series: 'node_filesystem_avail_bytes{job="node", instance="f:9100", mountpoint="/"}', values: 3e9x9 1e9x9 0x9 3e9x9}
      - {series: 'node_filesystem_size_bytes{job="node", instance="f:9100", mountpoint="/"}', values: 2e10x40}
      - {series: 'node_filesystem_files_free{job="node", instance="f:9100", mountpoint="/"}', values: 1000x40}
      - {series: 'node_filesystem_files{job="node", instance="f:9100", mountpoint="/"}', values: 1000x40}
      - {series: 'node_filesystem_readonly{job="node", instance="f:9100", mountpoint="/"}', values: 0x40}
      - {series: 'node_filesystem_avail_bytes{job="node", instance="f:9100", mountpoint="/data"}', values: 9e9x40}
      - {series: 'node_filesystem_size_bytes{job="node", instance="f:9100", mountpoint="/data"}', values: 1e10x40}
      - {series: 'node_filesystem_files_free{job="node", instance="f:9100", mountpoint="/data"}', values: 500x9 40x9 0x9 500x9}
      - {series: 'node_filesystem_files{job="node", instance="f:9100", mountpoint="/data"}', values: 1000x40}
      - {series: 'node_filesystem_readonly{job="node", instance="f:9100", mountpoint="/data"}', values: 0x40}
      - {series: 'node_filesystem_avail_bytes{job="node", instance="f:9100", mountpoint="/large"}', values: 5e10x40}
      - {series: 'node_filesystem_size_bytes{job="node", instance="f:9100", mountpoint="/large"}', values: 1e12x40}
      - {series: 'node_filesystem_files_free{job="node", instance="f:9100", mountpoint="/large"}', values: 0x40}
      - {series: 'node_filesystem_files{job="node", instance="f:9100", mountpoint="/large"}', values: 0x40}
      - {series: 'node_filesystem_readonly{job="node", instance="f:9100", mountpoint="/large"}', values: 0x40}
      - {series: 'node_filesystem_avail_bytes{job="node", instance="f:9100", mountpoint="/tiny"}', values: 1e6x40}
      - {series: 'node_filesystem_size_bytes{job="node", instance="f:9100", mountpoint="/tiny"}', values: 1e6x40}
      - {series: 'node_filesystem_files_free{job="node", instance="f:9100", mountpoint="/tiny"}', values: 1000x40}
      - {series: 'node_filesystem_files{job="node", instance="f:9100", mountpoint="/tiny"}', values: 1000x40}
      - {series: 'node_filesystem_readonly{job="node", instance="f:9100", mountpoint="/tiny"}', values: 0x40}
      - {series: 'node_filesystem_avail_bytes{job="node", instance="f:9100", mountpoint="/image"}', values: 0x40}
      - {series: 'node_filesystem_size_bytes{job="node", instance="f:9100", mountpoint="/image"}', values: 1e9x40}
      - {series: 'node_filesystem_files_free{job="node", instance="f:9100", mountpoint="/image"}', values: 1000x40}
      - {series: 'node_filesystem_files{job="node", instance="f:9100", mountpoint="/image"}', values: 1000x40}
      - {series: 'node_filesystem_readonly{job="node", instance="f:9100", mountpoint="/image"}', values: 1x40}
      - {series: 'node_filesystem_avail_bytes{job="node", instance="f:9100", mountpoint="/boot"}', values: 0x40}
      - {series: 'node_filesystem_size_bytes{job="node", instance="f:9100", mountpoint="/boot"}', values: 1e9x40}
      - {series: 'node_filesystem_files_free{job="node", instance="f:9100", mountpoint="/boot"}', values: 1000x40}
      - {series: 'node_filesystem_files{job="node", instance="f:9100", mountpoint="/boot"}', values: 1000x40}
      - {series: 'node_filesystem_readonly{job="node", instance="f:9100", mountpoint="/boot"}', values: 0x40}
      - {series: 'node_filesystem_avail_bytes{job="node", instance="other:9100", mountpoint="/"}', values: 0x40}
      - {series: 'node_filesystem_size_bytes{job="node", instance="other:9100", mountpoint="/"}', values: 1e9x40}
      - {series: 'node_filesystem_files_free{job="node", instance="other:9100", mountpoint="/"}', values: 1000x40}
      - {series: 'node_filesystem_files{job="node", instance="other:9100", mountpoint="/"}', values: 1000x40}
      - {series: 'node_filesystem_readonly{job="node", instance="other:9100", mountpoint="/"}', values: 0x40}
    alert_rule_test:
      - {eval_time: 120s, alertname: LogPipelineDiskLow}
      - eval_time: 130s
        alertname: LogPipelineDiskLow
        exp_alerts:
          - exp_labels: {severity: warning, component: fluent_bit, job: node, instance: "f:9100", host: f, mountpoint: /}
            exp_annotations:
              description: >-
                Little space or few inodes are free. If Fluent Bit writes to this file system, it loses lines once the file system is full.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-disk-full.md
              summary: The file system / of f is almost full.
          - exp_labels: {severity: warning, component: fluent_bit, job: node, instance: "f:9100", host: f, mountpoint: /data}
            exp_annotations:
              description: >-
                Little space or few inodes are free. If Fluent Bit writes to this file system, it loses lines once the file system is full.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-disk-full.md
              summary: The file system /data of f is almost full.
      - {eval_time: 210s, alertname: LogPipelineDiskFull}
      - eval_time: 220s
        alertname: LogPipelineDiskFull
        exp_alerts:
          - exp_labels: {severity: critical, component: fluent_bit, job: node, instance: "f:9100", host: f, mountpoint: /}
            exp_annotations:
              description: >-
                If the queue or the local file of Fluent Bit is on this file system, lines are being lost. Fluent Bit does not count these lines as dropped.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-disk-full.md
              summary: The file system / of f is full.
          - exp_labels: {severity: critical, component: fluent_bit, job: node, instance: "f:9100", host: f, mountpoint: /data}
            exp_annotations:
              description: >-
                If the queue or the local file of Fluent Bit is on this file system, lines are being lost. Fluent Bit does not count these lines as dropped.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/log-pipeline-disk-full.md
              summary: The file system /data of f is full.
      - {eval_time: 330s, alertname: LogPipelineDiskLow}
      - {eval_time: 330s, alertname: LogPipelineDiskFull}
