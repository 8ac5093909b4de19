---
bugfixes:
  - recover_vault - if the snapshot on which the archived Raft log would be replayed is damaged, the recovery replays the log onto an earlier snapshot.
  - assess_vault - counts the writes in a log that cannot be replayed as data at risk.
  - If the service that archives the Raft log starts during a backup, its archive continues from that backup's snapshot.
