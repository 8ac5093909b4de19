---
release_summary: >-
  The playbooks now find out what they had to be told. A CA rotation lists what depends on the old root, a rehearsal finds the parts of a drill, the
  monitoring derives its targets from the inventory, and the log pipeline accounts for the lines of a period. A deleted mount or auth method of Vault comes
  back working. Read ``docs/reference/upgrading.md`` first, because ``deploy_vault`` now rotates the audit file and deletes its oldest copies.
