---
minor_changes:
  - snapshot stores - fall back from SHA-256 to CRC32, MD5 or a read-back if an S3 service rejects the checksum. The new
    option ``checksum`` selects an algorithm, and the result ``upload_checksum`` shows the accepted one.
breaking_changes:
  - snapshot stores - fail if a bucket does not report the encryption or the object lock that the options request. Set
    ``on_missing_protection`` to ``warn`` to continue. Grant ``s3:GetObjectRetention`` if you use object lock.
  - snapshot stores - verify S3 endpoints with ``ca_cert`` or the system trust store. ``AWS_CA_BUNDLE``,
    ``REQUESTS_CA_BUNDLE`` and ``ca_bundle`` are ignored.
bugfixes:
  - snapshot stores - read every page from a service that supports only version 1 of ``ListObjects``.
  - snapshot stores - suggest a next step only for recognized S3 and TLS errors.
  - vault_snapshot_backup - a read-back that the store refuses, as for ``DEEP_ARCHIVE``, no longer blocks all later
    backups. The backup verifies the checksum instead, and warns.
  - vault_snapshot_fetch - fetch a snapshot by its exact name without permission to list the store.
