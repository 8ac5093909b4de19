---
minor_changes:
  - >-
    Recovery: ``rebuild_vault`` accepts hosts with new names, and needs neither ``vault_api_addr`` nor certificates. ``vault_binary`` replaces the
    saved source of the program. In a takeover, the playbook starts the backups, and without a kit it runs ``protect_vault`` for that.
bugfixes:
  - >-
    Recovery: a blank host on which another program has the server's cluster port is refused. The recovery succeeded, although no peer could reach that node.
  - >-
    Recovery: a blank host whose data directory is on a tmpfs is refused, because its next reboot would erase the recovered data.
