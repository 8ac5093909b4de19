---
breaking_changes:
  - >-
    Servers: ``deploy_vault`` fails if an initialized Vault does not write ``vault_server_audit_file``, and the role cannot enable the device. Log in
    or set ``vault_server_auth``, and run it once without ``--limit``.
  - >-
    Servers: without a login that can list the mounts, ``deploy_vault`` stops before a version that removes built-in plugins, and fails after any
    other upgrade. Log in, or set ``vault_server_auth`` or ``vault_server_accept_dead_mounts``.
  - >-
    Servers: ``deploy_vault`` fails if it cannot verify that OpenBao's standby site follows, because the active site is sealed or down. Run it again
    when that site serves requests.
  - >-
    Servers: the role ``vault_server`` no longer keeps using ``/opt/vault/releases`` on a host that has its releases there. The next deployment
    installs the release in ``/usr/local/lib/vault-releases``, and may restart the nodes one at a time. To keep the directory, set
    ``vault_server_releases_directory=/opt/vault/releases``.
removed_features:
  - >-
    Servers: the internal modules ``configuration_archive``, ``configuration_snapshot``, ``vault_audit_file``, ``vault_server_config``,
    ``vault_site_node``, ``vault_site_plan`` and ``vault_step_down`` are removed. Use the playbooks ``back_up_configuration`` and ``deploy_vault``, or
    the role ``vault_server``.
bugfixes:
  - >-
    Servers: ``deploy_vault`` enables the audit device for ``vault_server_audit_file`` with your own token if ``vault_server_auth`` is not set. It
    silently left Vault without that device.
