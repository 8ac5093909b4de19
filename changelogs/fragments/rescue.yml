---
minor_changes:
  - recover_vault_secrets playbook - ``vault_secrets_to`` writes secrets from the backup to a file while Vault is down, also without the KMS. Run ``protect_vault`` to add this to an existing kit.
  - recover_vault_secrets playbook - the comparison says if it ignores ``vault_recovery_snapshot``.
