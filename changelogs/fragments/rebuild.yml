---
minor_changes:
  - >-
    Recovery: ``rebuild_vault`` accepts hosts with new names, and needs neither ``vault_api_addr`` nor certificates. ``vault_binary`` replaces the
    saved source of the program. In a takeover, the playbook starts the backups, and without a kit it runs ``protect_vault`` for that.
breaking_changes:
  - >-
    Recovery: ``rebuild_vault`` builds its servers as ``recover_vault`` does, so each node gets its inventory name as its node ID. Before the next
    ``deploy_vault``, remove ``vault_server_node_id`` and ``vault_quorum_node_id`` of the rebuilt hosts.
  - >-
    Recovery: ``rebuild_vault`` refuses ``vault_recovery_nodes`` and an inventory with a second site. List only the group ``vault``, and set up the
    second site afterward.
