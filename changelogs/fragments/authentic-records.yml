---
security_fixes:
  - >-
    Backups: the ``log_key`` also authenticates the results of restore tests and proofs, escrow snapshots and configuration snapshots.
    Run ``protect_vault`` and ``back_up_configuration`` again. Results and escrow snapshots from before the key still count.
  - "Recovery: a success removes the folder ``downloads`` and the keys of all its temporary clusters. ``rebuild_vault`` removes the decrypted configuration."
minor_changes:
  - "Recovery: a takeover writes ``authenticated_since`` into a kit that lacks it."
  - "Modules: ``configuration_snapshot_fetch`` returns ``authentic``, ``sha256`` and ``newer``."
breaking_changes:
  - >-
    Recovery: ``rebuild_vault`` stops at a configuration snapshot that it cannot authenticate, which includes those of earlier releases, and shows its units
    and programs. Take a new one and give the run the ``log_key``, or accept the risk that it prints.
    For the files of other programs, use ``configuration_snapshot_fetch``.
  - "Recovery: to keep the restored snapshot on the controller, fetch it with ``vault_snapshot_fetch``. A success removes the file in the record's ``snapshot.path`` if it was a download."
  - >-
    Backups: once the agents have a ``log_key``, the result of a restore test or of ``prove_vault`` counts only if that run has the key too. Run ``prove_vault`` in the kit.
    If you deploy the role ``vault_restore_test`` yourself, add the kit's ``log_key`` to its store.
  - "Single secrets: a snapshot that must be authentic, but is not, is their source only if ``vault_secrets_snapshot`` names it."
