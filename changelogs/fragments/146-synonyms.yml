---
removed_features:
  - The variables ``vault_protect_key_shares``, ``vault_escrow_key_shares`` and ``vault_recovery_key_shares`` are removed. Rename each to ``vault_key_shares``.
  - The variable ``vault_secrets_store`` is removed. Rename it to ``vault_store``, which also replaces the stores of a recovery kit.
    Outside a kit, ``vault_recovery_store`` overrides ``vault_store``. If you set that variable, pass the other store as ``-e vault_recovery_store=STORE``.
