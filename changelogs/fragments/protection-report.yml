---
minor_changes:
  - protect_vault - prints fewer skipped tasks. The headline of its report says whether the snapshots are scheduled, and whether a restore is proven.
