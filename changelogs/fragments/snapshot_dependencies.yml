---
minor_changes:
  - vault_raft_snapshot_info - return the passport of a snapshot, with its seal, key generation, versions, plugins and leases.
  - vault_snapshot_backup - record audit devices, plugins, mounts, quotas and lease times in the manifest, and warn about snapshots
    that need previous key shares. The retention option ``keep_key_generations`` keeps one snapshot of each generation.
  - vault_recovery - check audit targets, plugins, keys, leases and clocks before the restore, read the cause of a failure from the
    logs of the nodes, and report the parts of the recovered cluster that do not work.
  - recover_vault_login - new playbook that creates a credential from key shares.
bugfixes:
  - All Vault modules wait for a rate limit quota, and honor ``Retry-After``.
