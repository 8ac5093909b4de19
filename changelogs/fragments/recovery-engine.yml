---
minor_changes:
  - recover_vault, fail_over_vault - a restore inspects, stops, starts and unlocks its hosts simultaneously.
  - recover_vault, recover_vault_quorum - the summary and the record say whether the cluster has backups, and name the command if it has none.
  - recover_vault - with ``vault_recovery_takeover=false``, and in a drill, the recovery writes no lock to the store.
  - recovery kit - the recoveries, the failover, the proof and the review of the lost window try the kit's earlier logins.
bugfixes:
  - recovery kit - the playbooks use ``vault_store`` and ``vault_store_credentials``. If the bucket refuses the key, they try exported keys, and then ask.
  - recover_vault - after a recovery from an earlier snapshot, the next backup on the nodes is no longer flagged.
  - recover_vault - if a hardened unit makes a missing audit log directory read-only, the first error names both remedies. A failed run reports created directories.
