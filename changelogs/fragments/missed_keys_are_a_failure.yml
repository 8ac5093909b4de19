---
bugfixes:
  - vault_recovery - fail if a node missed the restored keys. Without an inventory, the recovery could report success, because such a node still forwards reads.
