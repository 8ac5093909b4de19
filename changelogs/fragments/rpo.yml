---
minor_changes:
  - vault_snapshot role - ``vault_rpo`` sets the schedule, a default retention, the threshold of ``VaultSnapshotStale`` and the objective of a recovery.
    It never shortens an installed retention or time limit.
  - vault_snapshot_backup - add the option ``rpo``, the metric ``vault_snapshot_rpo_seconds``, and ``hourly`` and ``keep_before`` in ``retention``.
    With ``rpo``, a run warns if snapshots keep the leader busy for more than a tenth of the time.
  - vault_snapshot_backup - the number of requests for manifests does not grow with the number of stored snapshots. A run deletes at most 500 snapshots
    from each store, and later runs delete the rest.
