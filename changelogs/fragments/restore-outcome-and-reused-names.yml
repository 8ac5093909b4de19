---
security_fixes:
  - vault_recovery - decide whether a restore started from the new ``cluster_unchanged`` result of vault_raft_restore. Text in a manifest could
    make the next run skip the upload and report success.
  - vault_recovery - a sealed node no longer counts as restored if the snapshot has the same keys as the cluster that it replaces.
  - A backup forgets a snapshot before it deletes it. A file added under that name could make it delete the last snapshot from before a rekey.
  - A backup exits without reading the remaining manifests of an optional destination that exceeded its time limit.
  - vault_escrow_snapshot and vault_raft_restore - read the seal type and the number of audit devices from the snapshot, not from its manifest.
bugfixes:
  - Listings and recoveries report ``.snap`` files that they ignore because of their names.
