---
breaking_changes:
  - >-
    snapshot stores - all parts of an S3 upload have the same size, as Cloudflare R2 requires. For a snapshot larger than 78 GiB, increase the new
    destination option ``part_size_mib``.
bugfixes:
  - >-
    vault_snapshot_fetch - a snapshot whose manifest is in an archive storage class can be fetched by name, with a warning. Archived snapshots no longer
    count as ``candidates``.
  - vault_escrow_snapshot - the archived manifest of another snapshot no longer prevents an escrow snapshot.
