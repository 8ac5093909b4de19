---
minor_changes:
  - Recovery - ``recover_vault`` and ``recover_vault_quorum`` ask again until they have enough key shares, so the holders can take turns.
