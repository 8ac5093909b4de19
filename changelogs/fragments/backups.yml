---
minor_changes:
  - >-
    Backups: ``snapshot_vault`` authenticates its snapshot with the key of the kit or of ``vault_store``. ``vault_raft_snapshot`` has the option
    ``log_key``.
  - >-
    Proof: the isolated node of restore tests, proofs, the escrow and single secrets starts on a data directory that is written from the snapshot. It
    needs no initialization and no upload. Vault Enterprise and untested versions still get the snapshot through the API.
breaking_changes:
  - >-
    Backups: once the agents have a ``log_key``, the result of a restore test or of ``prove_vault`` counts only if that run has the key too. Run
    ``prove_vault`` in the kit. If you deploy the role ``vault_restore_test`` yourself, add the kit's ``log_key`` to its store.
  - >-
    Backups: the Secret of the CronJob gets the ``log_key``. If you apply the files of ``protect_vault`` yourself, apply the Secret together with the
    manifest.
  - >-
    Backups: ``custodes snapshot --once`` exits with 1 and reports a failure to its heartbeat, and ``vault_snapshot_backup`` fails, if the run cannot
    write its state or its metrics, or cannot delete old snapshots, confirm the object lock or extend the lock of the saved programs in a required
    destination. Before you upgrade, fix such warnings in the agent's journal. If the credentials must not delete, remove ``retention`` from the
    destination.
  - >-
    Backups: an agent with a heartbeat also exits with 1 if it cannot send the heartbeat, or if the heartbeat reports a failed restore test or log
    archive. A script that needs only the snapshot can test for ``"result": "success"`` in the output of ``--json``.
  - >-
    Backups: ``heartbeat_ping`` fails if it cannot send the heartbeat. To go on anyway, set ``failed_when: false``, and read ``problem``.
  - >-
    Backups: ``back_up_configuration`` fails if it cannot confirm the requested object lock. Allow ``s3:GetObjectRetention``, or set
    ``on_missing_protection: warn``.
  - >-
    Backups: with ``--json``, the agent prints ``remarks`` in place of ``warnings``. Its journal has ``Open point:`` and ``Note:`` in place of
    ``Warning:``.
  - >-
    Backups: in ``vault_snapshot`` and ``protect_vault``, a node whose ``api_addr`` has its own name gets a new secret ID, which works only from that
    node's subnets. Run the playbook again after you move a node to another subnet, or set ``vault_snapshot_bound_cidrs``.
  - >-
    Backups: ``protect_vault`` stops at the risk ``unlocked_store`` if the agents' key can destroy every store, and at ``writing_kit_key`` if the kit
    has a key that can delete. The installed agents keep running. Enable Object Lock, use the printed policies and set
    ``vault_kit_store_credentials``, or accept the risks once in ``custodes_accept_risks``. After you have given the kit its own key, replace the
    agents' key, which the earlier copies of the kit still have.
  - >-
    Escrow: ``escrow_vault_snapshot`` fails on a host without a sandbox, and so do a restore test, a proof and a comparison. The restored copy could
    revoke credentials that were still in use. Use a Linux host with bubblewrap, and with root or unprivileged user namespaces. Remove the option
    ``isolation_ensured_by`` from ``vault_secrets_node`` and ``vault_restore_test_node``: it no longer exists.
  - >-
    Proof: ``prove_vault`` fails if it has not tested the key shares or the escrow snapshot, if it has rejected a newer snapshot, or if an upgrade is
    ``unknown``. Without a terminal, set ``vault_key_shares``.
  - >-
    Restore test: ``custodes restore-test --run`` exits with 1 if it cannot read the earlier results in a store, or cannot write its own. Give the
    test that access to each store.
  - >-
    Backups: ``protect_vault`` fails if it ends without a proven snapshot, or with auto-unseal without a current escrow snapshot or a sandbox on a
    node. Give an unattended run ``vault_key_shares``, or set that variable to ``[]``. To go without the restore test, set
    ``vault_protect_test_on_nodes=false``.
  - >-
    Backups: ``protect_vault`` fails if the inventory lacks a voter, or if it cannot update the kit, write the kit's record, or note a move in the
    former store. A removal fails if it leaves a CronJob or the agents of an outdated site. Before you upgrade, fix these warnings of your last run.
  - >-
    Backups: ``protect-vault.yml`` stops in an old kit, and ``protect_vault`` stops if the Helm chart's own snapshot agent would delete the snapshots.
    Use the newest kit, and give that agent another prefix. With ``--check``, the run also fails for a weaker store, unless ``vault_protect_confirm``
    is set.
  - >-
    Backups: the installation of an agent fails at its end if the agent cannot write to the directory that node_exporter reads. Give node_exporter the
    directory that the result names, or set the role's ``..._metrics_directory``. It also fails once if it cannot move the overrides of an earlier
    unit. Move them by hand.
  - >-
    Backups: the role ``vault_snapshot`` now moves an agent from ``/var/backups/vault`` to ``vault_store``, if that variable is set. To keep the
    directory, name it in ``vault_snapshot_destinations``.
  - >-
    Backups: the playbook ``snapshot_vault`` and the module ``vault_raft_snapshot`` flag a snapshot after a mass deletion, and then fail. If the
    deletion was intended, set ``vault_snapshot_accept_flagged`` or ``accept_flagged`` for one run.
  - >-
    Backups: ``protect_vault`` fails if the agent cannot store the server's program or a plugin. Repair the store, or set
    ``vault_protect_save_program`` to ``false``.
removed_features:
  - >-
    Assessment: the internal module ``vault_assessment_report`` is removed. Run ``assess_vault`` for the table and the page.
  - >-
    Backups: the role ``vault_snapshot`` no longer replaces the units ``vault-snapshot.service`` and ``vault-snapshot.timer``. If a host still has
    them, disable and delete them, and move their drop-ins to ``custodes-snapshot``.
  - >-
    Backups: the modules for stores no longer accept ``destinations``. Name the option ``stores``.
  - >-
    Backups: five result keys are gone. In ``vault_snapshot_backup`` and ``custodes snapshot --json``, read ``skip_reason`` for ``skipped_because``,
    and ``verification_method`` for ``proof``. In ``vault_snapshot_fetch``, read ``unreachable_stores`` for ``unreachable``. In
    ``vault_snapshot_store_info``, read ``warnings`` for ``lacks``. In ``vault_raft_snapshot_find``, ``problem`` was always null.
  - >-
    Backups: the internal modules ``agent_install``, ``agent_files_info`` and ``vault_snapshot_access`` are gone. The role ``vault_snapshot`` does
    their work.
  - >-
    Backups: the internal modules ``vault_recovery_kit`` and ``vault_recovery_kit_info`` are removed. The playbook ``protect_vault`` writes the
    recovery kit. Existing kits work unchanged.
security_fixes:
  - >-
    Backups: the ``log_key`` also authenticates the results of restore tests and proofs, escrow snapshots and configuration snapshots. Run
    ``protect_vault`` and ``back_up_configuration`` again. Results and escrow snapshots from before the key still count.
  - >-
    Backups: the agents on hosts and in pods authenticate each snapshot with the store option ``log_key``, which ``protect_vault`` now always creates.
    ``latest`` is the newest authentic snapshot, and forged snapshots cannot make the retention delete authentic ones. The key of ``vault_store`` also
    applies to a directory or a URL in ``vault_recovery_snapshot``, and to ``vault_recovery_store``. Run ``protect_vault`` again, and replace the
    copies of the kit.
  - >-
    Backups: in ``vault_snapshot``, syslog no longer gets the SHA-1 of a package list with a URL, which allowed guessing a weak password of a package
    index.
  - >-
    Backups: ``vault_snapshot_fetch`` and ``custodes snapshot fetch`` find a snapshot that was deleted or overwritten in a versioned bucket, and a
    recovery finds such an escrow snapshot.
  - >-
    Backups: in an S3 bucket with Object Lock, snapshots, the archived log, the escrow and the saved programs are locked by default, in the mode
    ``GOVERNANCE`` and no longer than the retention keeps them. The locks of the newest escrow snapshot and of the saved programs outlast those of the
    snapshots. A key without the permission still backs up. The assessment counts the lock if the backup's key has failed to lift it. The locks
    replace a default retention of the bucket only if that is shorter and has the same mode.
  - >-
    Recovery kit: ``protect_vault`` asks for a key that only reads, and tests it. Its printed policy now also allows the assessment in the kit. It
    also tests the keys of the escrow stores, and removes the key of a former store if that can write.
bugfixes:
  - >-
    Backups: after a restore by hand and an election, the retention could delete the last snapshot from before the restore. The last snapshot of each
    Raft term now stays for 30 days, so a store can hold up to 64 more snapshots.
  - >-
    Backups: the agent of a standby tests its login and its stores in each run. A failure fires ``VaultSnapshotFailed``, and ``assess_vault`` reports
    it. ``custodes snapshot --check-access`` runs that test.
  - >-
    Backups: the agent uploads the server's program again if a store has lost it, and ``assess_vault`` reads that program instead of its record.
  - >-
    Backups: ``assess_vault`` reports a timer that never starts the agent again, a service that systemd skips, and a failed last run.
  - >-
    Backups: if the kit lacked a log backend, the advice was to run ``protect_vault``, but the kit's ``protect-vault.yml`` added nothing. The advice
    is now a command with your inventory, and the kit's page says which changes need that inventory.
