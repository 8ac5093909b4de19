---
minor_changes:
  - vault_canary - add a role and the agent command ``custodes canary``, which check every minute that Vault serves requests. The alerts are
    ``VaultRequestsFailing`` and ``VaultCanarySilent``.
  - vault_snapshot, vault_canary, dr_drill - ping a heartbeat URL after each run. The ``heartbeat_ping`` module does the same in other plays.
