---
security_fixes:
  - >-
    Backups: the agents on hosts and in pods authenticate each snapshot with the store option ``log_key``, which ``protect_vault`` now always creates.
    ``latest`` is the newest authentic snapshot, and forged snapshots cannot make the retention delete authentic ones.
    Run ``protect_vault`` again, and replace the copies of the kit.
minor_changes:
  - >-
    Recovery: the plan, ``snapshot.vouched_by`` in the record and the result of ``vault_snapshot_fetch`` say what vouches for the chosen state.
    ``list_vault_snapshots`` shows which snapshots are authentic.
  - >-
    Backups: ``snapshot_vault`` authenticates its snapshot with the key of the kit or of ``vault_store``. ``vault_raft_snapshot`` has the option ``log_key``.
breaking_changes:
  - >-
    Recovery: with a ``log_key``, ``latest`` skips a snapshot that is not authentic if an earlier one is, and a recovery without a terminal stops.
    Give the key to each job that writes manifests into the store. Otherwise, name the snapshot, or accept the risk ``older_state:NAME`` or
    ``unauthentic_snapshot:NAME`` that the run prints.
  - >-
    Backups: the Secret of the CronJob gets the ``log_key``. If you apply the files of ``protect_vault`` yourself, apply the Secret together with the manifest.
