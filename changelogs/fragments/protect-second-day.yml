---
minor_changes:
  - protect_vault - the kit has a spare login and the settings of the agents, so that a recovery can start the backups on new hosts.
    Run the playbook once to add them to an existing kit.
  - protect_vault - the kit has the playbooks ``assess-vault.yml``, ``protect-vault.yml`` and ``install-vault-certificates.yml``.
  - protect_vault - ``vault_protect_state=absent`` removes the agents and the playbook's objects in Vault. The snapshots and the kit stay.
  - protect_vault - report when the copies of the kit must be replaced.
security_fixes:
  - protect_vault - destroy the secret ID of a removed node, or report it if its holder is not certain.
bugfixes:
  - protect_vault - inside a kit, update that kit instead of writing another one into it. ``VAULT_CACERT`` and the settings of the running
    servers win over those of the kit, and the objective stays.
  - protect_vault - ``vault_store_credentials=ask`` asks once for each store, not once for each node.
  - vault_recovery_kit - write ``vault_product`` in lowercase, as ``deploy_vault`` expects it.
