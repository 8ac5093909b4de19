---
bugfixes:
  - recover_vault and recover_vault_quorum - a recovery that an earlier release began resumes at every step, and removes its temporary keys.
    The directories ``aside-TIME`` on the nodes count as backups, not as Vault's data.
  - The recovery and snapshot modules accept their earlier options and return their earlier keys. ``vault_raft_data_aside`` works again.
  - vault_recovery_record - ``state=finished`` accepts steps with any names. The new option ``require_canaries`` demands the step that reads the canaries.
minor_changes:
  - Journals, records, manifests, locks and the states of the backup and the restore test have a version in the field ``format``.
    A file with a newer version is reported as such, and is never reset or pruned.
