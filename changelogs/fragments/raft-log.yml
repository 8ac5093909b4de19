---
major_changes:
  - protect_vault - a ``vault_rpo`` below two minutes archives the Raft log between the snapshots. A recovery then loses
    only seconds, and a time in ``vault_recovery_snapshot`` gives the state at that second.
minor_changes:
  - list_vault_snapshots - show the recoverable periods, and with ``vault_snapshot_list_events``, the changes of mounts
    and policies and the mass deletions.
  - monitoring_rules - add the alerts ``VaultLogArchiveLagging`` and ``VaultLogArchiveUntrusted``.
