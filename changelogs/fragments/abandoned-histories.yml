---
bugfixes:
  - >-
    After a restore or a failover, the retention keeps the last snapshot from before that event, and the archived Raft log after it, for 30 days.
    They can have the only copy of the writes that the restore has undone.
