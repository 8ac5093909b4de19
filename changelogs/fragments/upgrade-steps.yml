---
breaking_changes:
  - >-
    Recovery: ``rebuild_vault`` leaves the stanzas ``initialize``, ``cloud`` and ``ha_storage`` out of the rebuilt servers, and keeps
    ``vault_server_tls_name`` only if all nodes share it. If you need them, run ``deploy_vault`` after the rebuild.
  - >-
    Recovery: ``rebuild_vault`` refuses a mix of blank hosts and hosts with another server. List only blank hosts in the group ``vault``.
