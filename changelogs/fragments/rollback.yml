---
bugfixes:
  - recover_vault - the stated loss of a rollback includes the writes during the wait for its confirmation.
  - recover_vault - after a rollback across a rekey, the result says that the earlier key shares are valid again.
  - protect_vault - the plan promises no snapshots if no host gets the agent.
  - recover_vault_secrets, protect_vault - recognize the controller if the inventory calls it ``127.0.0.1``.
