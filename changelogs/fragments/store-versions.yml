---
minor_changes:
  - vault_snapshot_store_info - warn if a versioned S3 or Google bucket has an archived log, but no lifecycle rule for
    its deleted segments. On S3, add ``s3:GetLifecycleConfiguration`` to the policy for this check.
  - archived log - a replay is faster, because it unpacks the snapshot only once. It needs disk space for the unpacked
    snapshot, and frees that space while it writes the result.
bugfixes:
  - recover_vault - read the earlier versions of deleted or overwritten snapshots, log segments and programs in Google
    Cloud Storage and Azure, as in S3. The assessment now counts a ``COMPLIANCE`` lock there.
  - Azure stores - do not list the directories of an account with a hierarchical namespace as files.
  - archived log - skip the checkpoints of Vault's ``raft_log_verifier_enabled``, which stopped each replay.
