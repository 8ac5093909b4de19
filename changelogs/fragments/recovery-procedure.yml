---
minor_changes:
  - recover_vault - if all nodes are empty inventory hosts, stop all but the first, restore on that node, and let the others join. No standby node
    can then miss the restored keys or serve old data.
  - recover_vault - with auto-unseal, try the restore without force, so that the server checks the snapshot with its seal. The record shows if force was needed.
  - recover_vault - a resumed run starts nodes that are down. If it cannot continue with the data that it has created, it sets that data aside and starts over.
  - recover_vault - the plan and the summary are readable without ``ANSIBLE_*`` settings.
  - recover_vault - the journal has format 2. Journals of format 1 resume, but earlier releases cannot read format 2.
  - vault_recovery_step, vault_recovery_request, vault_recovery_node_inspect - new modules for the vault_recovery role, whose task files have changed.
