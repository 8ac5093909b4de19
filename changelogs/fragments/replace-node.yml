---
major_changes:
  - replace_vault_node - new playbook that builds the saved server on one blank host, joins it to the living cluster, removes the lost peer,
    installs the agents, and updates the kit. Run ``protect_vault`` once to add it to an existing kit.
bugfixes:
  - assess_vault - after a change of the nodes, the fix for an outdated kit no longer names the kit's own inventory.
  - recover_vault - on blank hosts that are not listed in alphabetical order, the wrong OpenBao node could be left without ``retry_join``.
  - recover_vault - a rebuilt server whose unit has ``ProtectSystem=strict`` without ``PrivateTmp`` can now restore the snapshot.
