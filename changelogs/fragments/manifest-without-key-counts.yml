---
bugfixes:
  - vault_snapshot - a failed or skipped run writes its metrics even if the last manifest in its state has no ``key_counts``.
