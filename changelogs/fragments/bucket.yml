---
minor_changes:
  - "Backups: each backup, ``assess_vault`` and ``vault_snapshot_store_info`` check whether a bucket grows without limit,
    and whether a lifecycle rule deletes or archives what a recovery needs. The metric ``vault_snapshot_bucket_at_risk``,
    the alert ``VaultBucketAtRisk`` and the finding ``bucket_at_risk`` report it, and the drill fails."
breaking_changes:
  - "Backups: ``VaultBucketAtRisk`` fires for a versioned bucket without a rule for earlier versions and delete markers,
    and if the agent cannot read the rules. Add the rule in docs/reference/backup-rules.md. Grant the agents
    ``s3:GetLifecycleConfiguration`` and ``s3:GetBucketVersioning``, or ``storage.buckets.get``."
bugfixes:
  - "Backups: a deleted or archived escrow snapshot, program or record of the kit no longer goes unnoticed. The agent
    stores it again where it can, and otherwise fires ``VaultEscrowOutdated`` or ``VaultKitOutdated``."
  - "Backups: a run with a clock that is far ahead no longer deletes recent snapshots."
