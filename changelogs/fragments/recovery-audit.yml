---
bugfixes:
  - >-
    recover_vault - if no manifest lists the snapshot's audit devices, the inventory hosts check them after the restore.
    A node that cannot log, and therefore cannot take over from the leader, is an open point.
