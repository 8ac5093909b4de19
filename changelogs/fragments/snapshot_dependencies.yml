---
minor_changes:
  - vault_raft_snapshot_info - return the passport (the unencrypted metadata) of a snapshot, which lists its seal, key generation, versions,
    plugins and leases.
  - vault_snapshot_backup - record audit devices, plugins, mounts, quotas and lease times in the manifest, and warn about snapshots
    that need previous key shares. The retention option ``keep_key_generations`` keeps one snapshot of each key generation.
  - vault_recovery - check audit devices, plugins, keys, leases and clocks before the restore. The role also searches the
    node logs for the cause of a failure, and reports the parts of the recovered cluster that do not work.
  - recover_vault_login - new playbook that creates a credential from key shares.
bugfixes:
  - All Vault modules wait and retry if a rate limit quota rejects a request. They honor the ``Retry-After`` header.
