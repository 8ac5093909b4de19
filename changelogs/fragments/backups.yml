---
minor_changes:
  - snapshot stores - Google Cloud Storage and Azure Blob Storage, encryption with age, and an interval and a bandwidth limit for each store.
  - back_up_configuration and rebuild_vault playbooks - save configuration, certificates and plugins, and rebuild a cluster on bare hosts.
  - vault_recovery role - ``vault_recovery_other_stores`` selects the newest valid copy from several stores.
  - vault_server role - takes a snapshot before an upgrade, and fails if it cannot. Set ``vault_server_upgrade_snapshot`` to ``false`` to skip it.
  - vault_snapshot role - ``vault_snapshot_name`` backs up several clusters from one host.
  - custodes command - ``custodes snapshot list``, ``verify``, ``fetch`` and ``diff``.
