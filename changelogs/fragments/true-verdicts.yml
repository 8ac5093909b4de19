---
minor_changes:
  - assess_vault - each row rests on the recovery's own choice and checks, and names its keys and its last proof. The token needs read on
    sys/storage/raft/snapshot, so that the assessment can compare a snapshot with today's keys.
  - recover_vault - in a versioned S3 bucket, it recovers from the newest intact version of a deleted or overwritten snapshot, and reports the tampering.
  - recover_vault - leases that are not known to expire cause only a warning. For the others, it asks on a terminal.
  - protect_vault - it tests changed options of a bucket first, and restores the previous configuration of the agents if the first snapshot fails.
bugfixes:
  - recover_vault - it refuses to choose the newest snapshot among those of several clusters, and recognizes the product of a snapshot without a manifest.
