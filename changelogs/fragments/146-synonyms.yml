---
removed_features:
  - The variables ``vault_protect_key_shares``, ``vault_escrow_key_shares`` and ``vault_recovery_key_shares`` are removed. Rename each to ``vault_key_shares``.
