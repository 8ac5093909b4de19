---
breaking_changes:
  - >-
    Backups: ``custodes snapshot --once`` exits with 1 and reports a failure to its heartbeat, and ``vault_snapshot_backup`` fails, if the run cannot write its state
    or its metrics, or cannot delete old snapshots, confirm the object lock or extend the lock of the saved programs in a required destination.
    Before you upgrade, fix such warnings in the agent's journal. If the credentials must not delete, remove ``retention`` from the destination.
  - >-
    Backups: an agent with a heartbeat also exits with 1 if it cannot send the heartbeat, or if the heartbeat reports a failed restore test or log archive.
    A script that needs only the snapshot can test for ``"result": "success"`` in the output of ``--json``.
  - "Backups: ``heartbeat_ping`` fails if it cannot send the heartbeat. To go on anyway, set ``failed_when: false``, and read ``problem``."
  - "Backups: ``back_up_configuration`` fails if it cannot confirm the requested object lock. Allow ``s3:GetObjectRetention``, or set ``on_missing_protection: warn``."
  - "Backups: with ``--json``, the agent prints ``remarks`` in place of ``warnings``. Its journal has ``Open point:`` and ``Note:`` in place of ``Warning:``."
  - >-
    Modules: ``vault_raft_restore`` stops at a snapshot of the other product, unless ``custodes_accept_risks`` has ``other_product``. It fails after the restore
    if a node in ``nodes`` does not serve the data. To judge ``nodes_problem`` yourself, let ``failed_when`` ignore the ``error_type`` ``OpenPoints``.
bugfixes:
  - >-
    Backups: after a restore by hand and an election, the retention could delete the last snapshot from before the restore.
    The last snapshot of each Raft term now stays for 30 days, so a store can hold up to 64 more snapshots.
  - >-
    Recovery: an escrow snapshot with later writes from the second of the restored state was missing from ``passed_over``,
    and a recovery without the seal key did not choose it. Each item of ``passed_over`` now has the Raft ``index``.
