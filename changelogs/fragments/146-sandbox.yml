---
removed_features:
  - >-
    Escrow, single secrets, lost window: the internal modules ``vault_escrow_snapshot``, ``vault_secrets_compare``, ``vault_secrets_restore``,
    ``vault_snapshot_diff_info``, ``vault_lost_window_review``, ``vault_lost_window_repair`` and ``vault_recovery_login`` are removed, with the filters
    ``comparison_page`` and ``lost_window_page``. Run the playbook ``escrow_vault_snapshot``, ``recover_vault_secrets``, ``diff_vault_snapshots``,
    ``review_lost_window`` or ``recover_vault_login``.
  - >-
    Assessment: the internal module ``vault_assessment_report`` is removed. Run ``assess_vault`` for the table and the page.
bugfixes:
  - >-
    Key shares: with auto-unseal and no escrow snapshot, ``prove_vault`` and ``recover_vault_secrets`` ask again if the isolated node refuses a typed
    share. Each correction starts a new node.
