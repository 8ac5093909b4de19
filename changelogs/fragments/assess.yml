---
minor_changes:
  - assess_vault - the new playbook shows which of seven disasters a cluster would survive, as a table, a page and JSON. It only reads, and needs no inventory.
