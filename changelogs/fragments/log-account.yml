---
major_changes:
  - >-
    prove_log_pipeline - with ``log_pipeline_since``, say for each host and backend how many lines have arrived, still wait or are missing, and send
    the missing ones again. With ``log_pipeline_collect``, read the period from all hosts into one file, without a backend.
minor_changes:
  - >-
    prove_log_pipeline - a report shows the lines that wait, each input with its files and its newest line, outputs with few retries, and whether
    Prometheus can read the metrics. A backend that only accepts lines is deployed, and shown as not proven.
bugfixes:
  - >-
    deploy_log_pipeline - the marker takes an input that exists, so a pipeline needs no journal input. If no input can take it,
    the playbook stops before any change, also in check mode.
  - prove_log_pipeline, dr_drill - a host fails if the path of a ``files`` input is one or two directories too high. It passed without shipping a line.
