---
bugfixes:
  - recover_vault - if the archived log does not name the newest snapshot yet, and the snapshot before it is damaged, the replay starts from an earlier one.
  - assess_vault - counts the writes in a log that cannot be replayed as data at risk.
  - The service that archives the Raft log continues the snapshot of a backup during which it has started.
