---
minor_changes:
  - recover_vault - ``vault_recovery_drop_leases`` recovers a cluster without the leases and tokens of some login paths.
bugfixes:
  - recover_vault - the waits for nodes that load a snapshot grow with its size.
