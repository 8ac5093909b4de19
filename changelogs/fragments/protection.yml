---
breaking_changes:
  - >-
    Protection: ``protect_vault`` fails if it ends without a proven snapshot, or with auto-unseal without a current escrow snapshot or a sandbox on a node.
    Give an unattended run ``vault_key_shares``, or set that variable to ``[]``. To go without the restore test, set ``vault_protect_test_on_nodes=false``.
  - >-
    Protection: ``protect_vault`` fails if the inventory lacks a voter, or if it cannot update the kit, write the kit's record, or note a move in the former store.
    A removal fails if it leaves a CronJob or the agents of an outdated site. Before you upgrade, fix these warnings of your last run.
  - >-
    Protection: ``protect-vault.yml`` stops in an old kit, and ``protect_vault`` stops if the Helm chart's own snapshot agent would delete the snapshots.
    Use the newest kit, and give that agent another prefix. With ``--check``, the run also fails for a weaker store, unless ``vault_protect_confirm`` is set.
  - "Protection: the questions of ``protect_vault`` take ``yes`` in place of the cluster's name or ``y``. ``vault_protect_confirm`` still takes the name."
  - >-
    Agents: the installation of an agent fails at its end if the agent cannot write to the directory that node_exporter reads.
    Give node_exporter the directory that the result names, or set the role's ``..._metrics_directory``.
    It also fails once if it cannot move the overrides of an earlier unit. Move them by hand.
  - The role ``vault_snapshot`` now moves an agent from ``/var/backups/vault`` to ``vault_store``, if that variable is
    set. To keep the directory, name it in ``vault_snapshot_destinations``.
  - The playbook ``snapshot_vault`` and the module ``vault_raft_snapshot`` flag a snapshot after a mass deletion, and
    then fail. If the deletion was intended, set ``vault_snapshot_accept_flagged`` or ``accept_flagged`` for one run.
bugfixes:
  - >-
    Protection: if the kit lacked a log backend, the advice was to run ``protect_vault``, but the kit's ``protect-vault.yml`` added nothing.
    The advice is now a command with your inventory, and the kit's page says which changes need that inventory.
  - "Protection: ``protect_vault`` asks again for a wrong unseal or recovery key share."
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
