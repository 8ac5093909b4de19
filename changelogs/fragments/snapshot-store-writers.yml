---
security_fixes:
  - vault_raft_restore - check each block of the snapshot before it is sent. A user who could write to the file could make the server restore another snapshot.
  - An S3 object with headers that cannot be parsed no longer stops backups, pruning, listings or recoveries from its bucket.
  - A backup records its verified copies before it prunes, and also if it is aborted, so that forged files cannot make it delete them later.
  - A forged manifest that causes backups to be flagged no longer hides a later loss of data.
  - vault_snapshot_fetch - reject a flagged snapshot if the restore could not read its manifest because of its size.
