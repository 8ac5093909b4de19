---
security_fixes:
  - All plugins read JSON with limits on its size, depth and numbers. Responses of Vault, step-ca, S3 and Fluent Bit have a size limit.
  - Snapshot modules treat an old snapshot under a newer name as flagged. It is not the latest snapshot and does not count toward the retention limits.
  - The watchdog reports a response of Alertmanager that is nested too deeply, has an unknown alert state, or has an invalid or future timestamp.
bugfixes:
  - Damaged manifests no longer stop a download, a backup, the retention rules or an escrow snapshot. Retention continues after a refused deletion.
  - A malformed response of one store, Vault node, log backend or TLS endpoint no longer hides the results of the others.
  - A snapshot without a timestamp in its name is sorted by the time in its manifest, not by its modification time.
  - The error for an unreadable drill record also names the other unreadable or modified records.
