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
  - >-
    recover_vault_secrets - ``vault_secrets_confirm`` must have the number of all restorable objects, with keys, mounts and settings.
    A smaller number stops the run, which prints the right value. To restore fewer objects, select fewer paths.
  - >-
    recover_vault - a second run within 24 hours reads the canaries before it reports that there is nothing to do. It fails with an open point
    if it cannot read them. Give that run the canaries, and the login or the key shares, of the first one.
  - >-
    recover_vault - a damaged newer snapshot or log, or an unreachable store, is a risk if the run may restore older data because of it.
    A run without a terminal stops before any change. To go on, add the printed ``custodes_accept_risks=older_state:NAME``, or name the snapshot.
minor_changes:
  - >-
    Recovery: on a terminal, a recovery asks about a cluster with data, a snapshot of the other product, and a running source cluster. Without one, it prints
    the value of ``vault_recovery_confirm``, ``vault_recovery_allow_other_product`` or ``vault_recovery_origin_isolated`` that accepts the risk.
bugfixes:
  - "Recovery: the checks after a restore include the mounts and the database connections of child namespaces."
  - "Recovery: a typed key share that does not fit the snapshot, the escrow snapshot or the leader's seal is asked for again."
  - "Recovery: a quorum recovery, a failover and ``recover_vault_login`` ask again for a typed key share that the server refuses."
removed_features:
  - >-
    The internal modules for a recovery with your own tasks are removed. These are ``vault_recovery_identity_info``, ``vault_recovery_lock``,
    ``vault_recovery_marker``, ``vault_recovery_node_check``, ``vault_recovery_postcheck``, ``vault_recovery_preflight``, ``vault_recovery_record``,
    ``vault_recovery_risk_info``, ``vault_origin_info`` and ``vault_server_log_info``. Run the playbook ``recover_vault``, which also resumes their journal.
  - >-
    The internal modules for a quorum recovery with your own tasks are removed. These are ``vault_quorum_preflight``, ``vault_raft_data_absent``,
    ``vault_raft_data_backup``, ``vault_raft_peers_info``, ``vault_raft_peers_json``, ``vault_raft_promote``, ``vault_pods_lock`` and
    ``vault_pods_peers_json``. Run the playbook ``recover_vault_quorum``.
  - vault_token_revoke - the module is removed. Send a request to ``auth/token/revoke-self``, as the example of ``vault_generate_root`` does.
  - disk_space_info - the module is removed. Use the fact ``ansible_facts.mounts``.
  - vault_raft_restore - the option ``lock`` is removed, because only ``vault_recovery_record`` returned its value. Leave it out.
  - >-
    recover_vault - ``vault_recovery_objective`` and ``vault_recovery_redundant_timeout`` are removed. Set ``vault_recovery_rto`` and
    ``vault_recovery_redundancy_timeout``.
  - >-
    recover_vault - the details of the steps in a new record no longer have the keys ``index``, ``kept`` and ``not_used``. Read ``raft_index``,
    ``backup`` and ``skipped_snapshots``.
