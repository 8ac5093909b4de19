---
minor_changes:
  - recover_vault - on nodes without a seal, an escrow snapshot opens the newest snapshot, so the loss of the KMS key costs no more data than another recovery.
  - vault_snapshot - the backup reports an outdated escrow snapshot with a warning, the metric ``vault_snapshot_escrow_outdated`` and the alert ``VaultEscrowOutdated``.
  - vault_escrow_snapshot - the ephemeral nodes run in a sandbox if the host has bubblewrap and namespaces.
security_fixes:
  - >-
    An escrow snapshot and the recovery key shares of its day open all later snapshots, also after a rekey of the recovery keys.
    If such shares were ever compromised, replace the root key as the backup guide describes.
