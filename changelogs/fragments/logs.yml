---
minor_changes:
  - >-
    Logs: deploy_log_pipeline - without ``fluent_bit_inputs``, a new installation also ships the alerts of host detection, and on a Vault node the audit
    log. A pipeline that has only the journal stays as it is. The run warns if the inputs of a Vault node lack the audit log.
  - >-
    Logs: fluent_bit_config - a ``files`` input takes ``content``. With ``vault_audit``, the file may appear later, Fluent Bit catches up after its
    rotation, and the redaction rule ``key_value`` keeps Vault's HMACs.
  - >-
    Logs: prove_log_pipeline - a report shows the lines that wait, each input with its files and its newest line, outputs with few retries, and whether
    Prometheus can read the metrics. A backend that only accepts lines is deployed, and shown as not proven.
  - >-
    Logs: fluent_bit - a host compresses the local copy, so that it outlasts a full queue. With the default queues, it needs no more disk space than before.
    Pods, hosts without a dead-letter queue, and a ``fluent_bit_local_keep`` other than 10 keep plain files.
  - >-
    Logs: fluent_bit - the warning before a takeover names the fields and labels that queries no longer find, and their new names.
major_changes:
  - >-
    Logs: prove_log_pipeline - with ``log_pipeline_since``, say for each host and backend how many lines have arrived, still wait or are missing, and send
    the missing ones again. With ``log_pipeline_collect``, read the period from all hosts into one file, without a backend.
bugfixes:
  - >-
    Logs: deploy_log_pipeline - the marker takes an input that exists, so a pipeline needs no journal input. If no input can take it, the playbook stops
    before any change, also in check mode.
  - >-
    Logs: prove_log_pipeline, dr_drill - a host fails if the path of a ``files`` input is one or two directories too high. It passed without shipping a
    line.
  - >-
    Logs: fluent_bit - a host no longer ships a file twice after a program renames it to a name that the input also matches, such as ``app.1.log`` under
    ``*.log``.
  - >-
    Logs: fluent_bit - recognize OpenSearch in its compatibility mode. With a retention, the role took it for Elasticsearch and failed.
  - >-
    Logs: Searches in a log backend choose their proxy as the Vault modules do. They honor a network in ``no_proxy``, such as ``10.0.0.0/8``, reach loopback
    directly, and prefer ``HTTPS_PROXY`` to ``https_proxy``.
