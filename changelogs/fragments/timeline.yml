---
minor_changes:
  - The listed periods of the archived log have the field ``refusal``, for example if two clusters share the store.
bugfixes:
  - A recovery to a time no longer uses a snapshot that a delayed backup took after that time.
  - A disk copy of a cluster with another name no longer continues or prunes the log of the original, and a recovery
    no longer takes it for the original.
  - The log counts as complete only if the running server reports the Raft index of its files. A clock that was ahead
    no longer hides a lag from the metric and the heartbeat, or makes an old snapshot the latest.
  - Without the seal key, check mode, the assessment and the recovery use the log up to a rotation of the root key.
  - A recovery refuses to return an abandoned history for a time after a restore, or in place of damaged snapshots.
  - A recovery refuses nodes that are older than a version to which the cluster was upgraded within the log.
  - Retention keeps the snapshot at which the oldest kept part of the log starts.
  - A locked log segment no longer stops the deletion of the others, and a large backlog is shipped before its turn.
  - The assessment no longer reports a recovery as possible through an escrow snapshot if two clusters share the store.
