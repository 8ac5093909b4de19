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
bugfixes:
  - >-
    Protection: if the kit lacked a log backend, the advice was to run ``protect_vault``, but the kit's ``protect-vault.yml`` added nothing.
    The advice is now a command with your inventory, and the kit's page says which changes need that inventory.
  - "Protection: ``protect_vault`` asks again for a wrong unseal or recovery key share."
