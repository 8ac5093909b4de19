---
bugfixes:
  - vault_recovery - round the required disk space up. The preflight could report that a node has 5 MiB free but needs 5 MiB.
