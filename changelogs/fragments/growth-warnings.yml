---
minor_changes:
  - >-
    The alerts ``VaultLeasesGrowing``, ``VaultDiskTooSmall`` and ``VaultRestoreTestSlow``, and three findings of ``assess_vault``, report a
    cluster that outgrows itself. Run ``protect_vault`` to get their metrics.
