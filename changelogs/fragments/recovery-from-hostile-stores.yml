---
minor_changes:
  - vault_raft_restore - add the option ``sha256``, the expected checksum of the snapshot.
  - vault_recovery role - save snapshots from a store in the subdirectory ``downloads`` of the recovery directory.
security_fixes:
  - vault_recovery role - take a new safety snapshot in every run that replaces a cluster. The record lists all safety snapshots.
  - vault_recovery role - restore only the snapshot that the plan shows, even if the file is replaced later.
  - vault_recovery role - a file from a store can no longer replace a safety snapshot or pose as a recovery record.
  - vault_recovery role - report a cluster with another ID at an address of the source cluster, and use only the scheme, host and port of the manifest's node.
  - dr_drill role - delete the restored copy even if the manifest has a false cluster ID.
