---
minor_changes:
  - The new playbook ``prove_vault`` proves the recovery kit and each key share on isolated nodes. With ``vault_binary``, it shows what another server program would break.
  - The restore test, the plan of a recovery and ``deploy_vault`` notice a mount whose plugin is missing.
