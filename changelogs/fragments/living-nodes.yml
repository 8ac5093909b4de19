---
minor_changes:
  - vault_server - keep each replaced file in ``/var/backups/custodes-replaced``.
bugfixes:
  - vault_server - refuse to remove the seal of a node with data, unless ``vault_server_protect_data`` is false. A run
    without the variables of the seal removed its stanza and its token from all nodes.
  - vault_server - compare the data directory and the node ID also with a running server that has other files.
  - vault_server - accept a certificate file with an intermediate, and an existing user with another home.
  - protect_vault - save ``metadata.json`` and ``metadata.json.sig`` of an official plugin, without which no recovered
    node becomes active. Run the playbook again, and replace your copies of the kit.
  - protect_vault - save the whole value of a variable that continues on the next line of an environment file.
