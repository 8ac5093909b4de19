---
security_fixes:
  - >-
    All plugins read JSON with limits on its size, depth and numbers. Responses of Vault, step-ca, S3 and Fluent Bit have a size limit.
  - >-
    Snapshot modules treat an old snapshot under a newer name as flagged. It is not the latest snapshot and does not count toward the retention
    limits.
  - >-
    The watchdog reports a response of Alertmanager that is nested too deeply, has an unknown alert state, or has an invalid or future timestamp.
  - >-
    A copy of an old snapshot is also skipped if its manifest claims another cluster, an escrow snapshot or a higher Raft index, or if it has no
    manifest.
  - >-
    vault_raft_snapshot_find - warns if the snapshot is flagged, or if an older snapshot has a higher Raft index.
  - >-
    A recovery ignores a lock in the snapshot store whose ID is empty or not a string. Locks and flagged manifests cannot add lines to a message.
  - >-
    drill_report - fails instead of hanging if the existing report is a FIFO or a device.
  - >-
    HTTP clients - reject a negative chunk size, which bypassed the size limit of a response or crashed the client.
  - >-
    watchdog role - a response with many invalid alerts or many small chunks no longer exceeds the memory limit of the service.
  - >-
    watchdog and host_detection roles - a webhook that responds slowly can no longer use up the delivery time of the other webhooks.
  - >-
    Prometheus, Alertmanager, log backend and step-ca clients - give up on a request after five times the timeout.
  - >-
    Vault and step-ca clients - report a redirect to an invalid address as an error, and no longer crash.
  - >-
    Vault and S3 clients - give up on a server that sends its response byte by byte. A download has to deliver 1 MiB within five times the timeout.
  - >-
    Retention - files with forged manifests can no longer make a host delete the snapshots that it took itself.
  - >-
    A backup also compares a new snapshot with the last valid one of its own host, so that a forged manifest cannot hide a loss of data.
  - >-
    drill_fault - messages show a command only up to its first option. Diffs also hide secrets in YAML block scalars.
bugfixes:
  - >-
    Damaged manifests no longer stop a download, a backup, the retention rules or an escrow snapshot. Retention continues after a refused deletion.
  - >-
    A malformed response of one store, Vault node, log backend or TLS endpoint no longer hides the results of the others.
  - >-
    A snapshot without a timestamp in its name is sorted by the time in its manifest, not by its modification time.
  - >-
    The error for an unreadable drill record also names the other unreadable or modified records.
