---
security_fixes:
  - vault_recovery - fail if the server accepted a snapshot but did not load it. With a Shamir seal, the playbook unsealed the previous data and
    reported success. The new module vault_recovery_marker proves that the restore replaced the data.
  - A replaced manifest no longer removes the protection of ``keep_key_generations`` from a snapshot that the host took itself.
  - vault_recovery - a snapshot that is dated in the future no longer skips the stop for leases. The plan reports if the source cluster has run a newer
    version than the nodes.
  - With ``no_log``, a manifest with the key ``values`` no longer makes a fetch or a listing fail.
  - vault_snapshot_fetch - if check mode reads a snapshot, it also compares the snapshot with its manifest.
