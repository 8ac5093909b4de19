---
breaking_changes:
  - The role ``vault_snapshot`` now moves an agent from ``/var/backups/vault`` to ``vault_store``, if that variable is
    set. To keep the directory, name it in ``vault_snapshot_destinations``.
  - The playbook ``snapshot_vault`` and the module ``vault_raft_snapshot`` flag a snapshot after a mass deletion, and
    then fail. If the deletion was intended, set ``vault_snapshot_accept_flagged`` or ``accept_flagged`` for one run.
removed_features:
  - The role ``vault_snapshot`` no longer replaces the units ``vault-snapshot.service`` and ``vault-snapshot.timer``.
    If a host still has them, disable and delete them, and move their drop-ins to ``custodes-snapshot``.
  - The modules for stores no longer accept ``destinations``. Name the option ``stores``.
  - Five result keys are gone. In ``vault_snapshot_backup`` and ``custodes snapshot --json``,
    read ``skip_reason`` for ``skipped_because``, and
    ``verification_method`` for ``proof``. In ``vault_snapshot_fetch``, read ``unreachable_stores`` for ``unreachable``.
    In ``vault_snapshot_store_info``, read ``warnings`` for ``lacks``. In ``vault_raft_snapshot_find``, ``problem`` was
    always null.
  - The internal modules ``agent_install``, ``agent_files_info`` and ``vault_snapshot_access`` are gone. The role
    ``vault_snapshot`` does their work.
