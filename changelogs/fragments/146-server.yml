---
breaking_changes:
  - >-
    vault_server - the role no longer keeps using ``/opt/vault/releases`` on a host that has its releases there. The next
    deployment installs the release in ``/usr/local/lib/vault-releases``, and may restart the nodes one at a time.
    To keep the directory, set ``vault_server_releases_directory=/opt/vault/releases``.
removed_features:
  - >-
    The internal modules ``vault_recovery_kit`` and ``vault_recovery_kit_info`` are removed. The playbook ``protect_vault``
    writes the recovery kit. Existing kits work unchanged.
  - >-
    The internal modules ``configuration_archive``, ``configuration_snapshot``, ``vault_audit_file``, ``vault_server_config``,
    ``vault_site_node``, ``vault_site_plan`` and ``vault_step_down`` are removed. Use the playbooks ``back_up_configuration``
    and ``deploy_vault``, or the role ``vault_server``.
