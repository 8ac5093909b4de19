---
breaking_changes:
  - >-
    Recovery: without a terminal, a recovery or a failover stops if the store has a newer flagged state, a mass deletion, or a newer state whose
    ``log_key`` or age key the run lacks. Give that key, name the snapshot or the time in ``vault_recovery_snapshot``, or
    accept the risk ``older_state:NAME`` that the run prints.
  - >-
    Recovery: without a terminal, every recovery, a failover and a replacement stop at an old kit and at moved backups. Use the newest kit, or add ``old_kit`` or ``moved_backups`` to
    ``custodes_accept_risks``.
  - >-
    Recovery: leases of unknown expiry in a snapshot that is older than five minutes are the risk ``leases``. Key shares that ``replace_vault_node`` cannot test
    are the risk ``key_shares``. Add these names to ``custodes_accept_risks``.
  - >-
    Recovery: a recovery, a quorum recovery, a failover and a replacement fail after their work if a part does not work or could not be checked, such as an
    audit device, a plugin, a database connection, a static role, a namespace or a voter. A repeated recovery then fails, too. To tell that from a failed restore, test for
    ``status: recovered`` in the record, and read its ``remarks``. Give your own login the policy in ``roles/vault_recovery/README.md``. With namespaces or databases, run
    ``protect_vault`` again, so that the kit's login may check them.
  - >-
    Recovery: ``--check`` fails if the real run would ask about a risk. Accept the risk as you would for that run.
    It no longer fails for a cluster with data only because ``vault_recovery_confirm`` is missing. To detect such a cluster, use ``vault_health_info``.
  - >-
    Recovery: in ``passed_over``, a snapshot whose age key is missing has the reason ``encrypted`` in place of ``damaged``. Test for both values.
  - >-
    Recovery: on a terminal, confirm a failover with ``yes`` in place of ``site-b``, and a working seal key with ``usable`` in place of ``yes``.
    ``vault_failover_confirm`` keeps its values.
  - >-
    Recovery: in ``next_steps`` of the record, a step that only the operator can take has the kind ``handover`` in place of ``repair``. Read
    ``required_actions`` for both kinds. Read ``remarks`` in place of ``variable_warnings``.
minor_changes:
  - >-
    Recovery: on a terminal, a recovery asks about a cluster with data, a snapshot of the other product, and a running source cluster. Without one, it prints
    the value of ``vault_recovery_confirm``, ``vault_recovery_allow_other_product`` or ``vault_recovery_origin_isolated`` that accepts the risk.
bugfixes:
  - "Recovery: the checks after a restore include the mounts and the database connections of child namespaces."
  - "Recovery: a typed key share that does not fit the snapshot, the escrow snapshot or the leader's seal is asked for again."
  - "Recovery: a quorum recovery, a failover and ``recover_vault_login`` ask again for a typed key share that the server refuses."
