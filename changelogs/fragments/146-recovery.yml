---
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
breaking_changes:
  - >-
    recover_vault_secrets - ``vault_secrets_confirm`` must have the number of all restorable objects, with keys, mounts and settings.
    A smaller number stops the run, which prints the right value. To restore fewer objects, select fewer paths.
  - >-
    recover_vault - a second run within 24 hours reads the canaries before it reports that there is nothing to do. It fails with an open point
    if it cannot read them. Give that run the canaries, and the login or the key shares, of the first one.
  - >-
    recover_vault - a damaged newer snapshot or log, or an unreachable store, is a risk if the run may restore older data because of it.
    A run without a terminal stops before any change. To go on, add the printed ``custodes_accept_risks=older_state:NAME``, or name the snapshot.
