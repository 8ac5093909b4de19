---
minor_changes:
  - S3 stores - a backup warns if the KMS key of a copy belongs to another account than the bucket.
  - vault_snapshot_store_info - warns if the default encryption of an S3 bucket has no KMS key, or if the backup does
    not use that key.
bugfixes:
  - S3 stores - two simultaneous writers cannot overwrite each other, if the service supports ``If-None-Match``.
  - vault_snapshot_store_info - versioning, an unlocked retention and mere support for immutability do not count as
    protection from deletion in Google Cloud Storage and Azure.
  - Google Cloud Storage stores - an upload continues after a partly acknowledged chunk, and an expired ``access_token``
    is reported with the response of the service.
  - Azure stores - HTTP 429 is retried, and ``retries`` can be higher than 3.
