---
minor_changes:
  - recover_vault_secrets playbook - restores single secrets, policies and roles from a snapshot to the live cluster.
  - vault_restore_test role - proves the newest snapshot by restoring it on an isolated node. A recovery passes over a snapshot whose content is damaged.
  - diff_vault_snapshots playbook - lists what has changed between two snapshots, also without a key.
