---
minor_changes:
  - >-
    vault_server - the unit and the node ID default to ``vault_recovery_service`` and ``vault_quorum_node_id``, so a
    server that is deployed with a kit's inventory is the one that the kit controls.
bugfixes:
  - All roles and playbooks accept ``Vault`` and ``OpenBao`` in ``vault_product``, as the inventory of a kit has them.
