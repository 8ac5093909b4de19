---
bugfixes:
  - recover_vault - the cluster ID decides whether nodes belong to one cluster. ``vault_recovery_confirm`` accepts the name that any of its nodes reports.
  - recover_vault - if the configuration has no ``cluster_name``, the playbook restarts the inventory hosts after a restore on fresh nodes, so that new
    snapshots and reports do not have the name of the temporary cluster.
  - recover_vault - a run that failed or was killed after the restore of a snapshot without a manifest continues in the next run.
minor_changes:
  - recover_vault - the new module ``vault_recovery_identity_info`` recognizes the restored cluster if the snapshot has no manifest.
