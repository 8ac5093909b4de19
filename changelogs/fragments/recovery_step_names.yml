---
minor_changes:
  - >-
    vault_recovery - rename the step ``Restart every node: standbys answer reads`` to ``Restart every node: standby nodes still serve the old data``.
    The preflight check for a root token now gives the reason if the recovery needs none.
