---
breaking_changes:
  - >-
    Escrow: ``escrow_vault_snapshot`` fails on a host without a sandbox, and so do a restore test, a proof and a comparison. Use a Linux host with
    bubblewrap, and with root or unprivileged user namespaces. Remove the option ``isolation_ensured_by`` from ``vault_secrets_node`` and
    ``vault_restore_test_node``: it no longer exists.
  - >-
    Proof: ``prove_vault`` fails if it has not tested the key shares or the escrow snapshot, if it has rejected a newer snapshot, or if an upgrade is
    ``unknown``. Without a terminal, set ``vault_key_shares``.
  - >-
    Restore test: ``custodes restore-test --run`` exits with 1 if it cannot read the earlier results in a store, or cannot write its own. Give the
    test that access to each store.
  - >-
    Single secrets: the questions of ``recover_vault_secrets`` take ``yes`` or ``no``. Without a terminal, it stops if an object may grant access:
    list the wanted ones in ``vault_secrets_confirm_grants``, or set it to ``[]``. For a snapshot of a copy with another name, set
    ``vault_secrets_allow_other_cluster``.
  - >-
    Single secrets: ``recover_vault_secrets`` fails, also in check mode, if a path is not found, needs another run, or
    cannot be restored. The playbook still restores the other objects. Remove such paths from ``vault_secrets_paths``.
  - >-
    Lost window: ``review_lost_window`` fails if it cannot read a source or a part of the cluster, or if only you can repeat a withdrawal.
    Without ``vault_lost_window_until``, it also fails
    while withdrawn access is valid again, so do not let a script's repair depend on that exit code. The repair takes ``yes`` or ``no``, and stops if
    an excluded actor matches no change: correct ``vault_lost_window_exclude_actors``.
  - >-
    Key shares: a module stops if no pipe can take its key shares, so that Ansible may write them to a temporary file. Run the task on the controller
    without ``become``, or add ``key_shares_on_disk`` to ``custodes_accept_risks``.
security_fixes:
  - >-
    Lost window: the window ends at the restore, not at the first run of the recovery. After a rollback of a running cluster, access that was
    withdrawn in between stayed valid. If you have rolled back a cluster, run ``review_lost_window`` again with its record.
bugfixes:
  - "Escrow: on a host without a sandbox, the restored copy could revoke credentials that were still in use."
  - "Comparison: ``diff_vault_snapshots`` asks for the key shares that ``vault_diff_depth=objects`` needs."
  - >-
    Key shares: with auto-unseal and no escrow snapshot, ``prove_vault`` and ``recover_vault_secrets`` ask again if the isolated node refuses a typed
    share. Each correction starts a new node.
minor_changes:
  - "Key shares: the proof, the escrow, the comparison and the recovery of single secrets name the threshold, and ask again after a wrong share."
removed_features:
  - >-
    Escrow, single secrets, lost window: the internal modules ``vault_escrow_snapshot``, ``vault_secrets_compare``, ``vault_secrets_restore``,
    ``vault_snapshot_diff_info``, ``vault_lost_window_review``, ``vault_lost_window_repair`` and ``vault_recovery_login`` are removed, with the filters
    ``comparison_page`` and ``lost_window_page``. Run the playbook ``escrow_vault_snapshot``, ``recover_vault_secrets``, ``diff_vault_snapshots``,
    ``review_lost_window`` or ``recover_vault_login``.
  - >-
    Assessment: the internal module ``vault_assessment_report`` is removed. Run ``assess_vault`` for the table and the page.
