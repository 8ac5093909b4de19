---
minor_changes:
  - >-
    fluent_bit - a host compresses the local copy, so that it outlasts a full queue. With the default queues, it needs no more disk space than before.
    Pods, hosts without a dead-letter queue, and a ``fluent_bit_local_keep`` other than 10 keep plain files.
  - fluent_bit - the warning before a takeover names the fields and labels that queries no longer find, and their new names.
bugfixes:
  - fluent_bit - a host no longer ships a file twice after a program renames it to a name that the input also matches, such as ``app.1.log`` under ``*.log``.
  - fluent_bit - recognize OpenSearch in its compatibility mode. With a retention, the role took it for Elasticsearch and failed.
