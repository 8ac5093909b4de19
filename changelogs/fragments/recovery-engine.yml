---
minor_changes:
  - recover_vault, fail_over_vault - a restore inspects, stops, starts and unlocks its hosts simultaneously.
