---
major_changes:
  - vault_server role - installs and upgrades OpenBao if ``vault_product`` is ``openbao``. The role supports static seals,
    KMS plugins and audit stanzas.
minor_changes:
  - recover_vault playbook - checks that no node serves cached data from before the restore.
  - recover_vault playbook - reports missing audit stanzas, self-initialized nodes, sealed namespaces and an unavailable transit cluster.
  - modules - ``BAO_ADDR``, ``BAO_CACERT``, ``BAO_TOKEN`` and ``BAO_NAMESPACE`` take precedence over the ``VAULT_`` variables.
  - backup, recovery and quorum recovery - refuse to run on a Vault Enterprise replication secondary.
