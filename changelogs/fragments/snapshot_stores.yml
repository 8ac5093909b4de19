---
minor_changes:
  - >-
    snapshot stores - fall back from SHA-256 to CRC32, MD5 or a read-back if an S3 service rejects the checksum. The new option ``checksum`` selects
    an algorithm, and the result ``upload_checksum`` shows the accepted one.
breaking_changes:
  - >-
    snapshot stores - fail if a bucket does not report the encryption or the object lock that the options request. Set ``on_missing_protection`` to
    ``warn`` to continue. Grant ``s3:GetObjectRetention`` if you use object lock.
  - >-
    snapshot stores - verify S3 endpoints with ``ca_cert`` or the system trust store. ``AWS_CA_BUNDLE``, ``REQUESTS_CA_BUNDLE`` and ``ca_bundle`` are
    ignored.
bugfixes:
  - >-
    snapshot stores - read every page from a service that supports only version 1 of ``ListObjects``.
  - >-
    snapshot stores - suggest a next step only for recognized S3 and TLS errors.
  - >-
    vault_snapshot_backup - a read-back that the store refuses, as for ``DEEP_ARCHIVE``, no longer blocks all later backups. The backup verifies the
    checksum instead, and warns.
  - >-
    vault_snapshot_fetch - fetch a snapshot by its exact name without permission to list the store.
  - >-
    snapshot stores - accept ``NoSuchKey`` as the response to a deletion. Retention now deletes snapshots without a manifest from services that report
    this error, and a recovery removes its lock without leaving an empty file.
  - >-
    snapshot stores - show the correct next step for a service without a KMS, an exceeded usage cap, an archived manifest, and an invalid ``ca_cert``
    file. The error for an untrusted CA states that ``AWS_CA_BUNDLE`` is ignored.
