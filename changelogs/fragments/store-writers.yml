---
security_fixes:
  - A copy of an old snapshot is also skipped if its manifest claims another cluster, an escrow snapshot or a higher Raft index, or if it has no manifest.
  - vault_raft_snapshot_find - warns if the snapshot is flagged, or if an older snapshot has a higher Raft index.
  - A recovery ignores a lock in the snapshot store whose ID is empty or not a string. Locks and flagged manifests cannot add lines to a message.
  - drill_report - fails instead of hanging if the existing report is a FIFO or a device.
