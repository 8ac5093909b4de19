---
breaking_changes:
  - "Backups: ``custodes snapshot --recovery-kit`` is removed. Run ``protect_vault``, which writes the complete kit and keeps it current. A
    ``recovery.yml`` that the command has written still works with ``-e @recovery.yml``."
  - "Backups: ``vault_raft_snapshot_find`` no longer returns ``unreachable_stores``, which was always empty. Remove it from your tasks."
