---
bugfixes:
  - >-
    After a restore or a failover, the retention keeps the newest snapshot of the abandoned history, and the archived log after it, for 30 days.
    They can have the only copy of the writes that the restore has passed over.
