---
security_fixes:
  - "Backups: ``vault_snapshot_fetch`` and ``custodes snapshot fetch`` find a snapshot that was deleted or overwritten in a versioned bucket."
  - >-
    Backups: in an S3 bucket with Object Lock, snapshots, the archived log, the escrow and the saved programs are locked by default, in the mode ``GOVERNANCE``
    and no longer than the retention keeps them. A key without the permission still backs up. The assessment counts the lock if the backup's key has failed to lift it.
    They replace a default retention of the bucket only if that is shorter and has the same mode.
  - >-
    Backups: the locks of the newest escrow snapshot and of the saved programs outlast those of the snapshots, and
    a recovery finds an escrow snapshot that was deleted or overwritten in a versioned bucket.
  - >-
    Recovery kit: ``protect_vault`` asks for a key that only reads, and tests it. Its printed policy now also allows the assessment in the kit.
    It also tests the keys of the escrow stores, and removes the key of a former store if that can write.
breaking_changes:
  - >-
    Backups: ``protect_vault`` stops at the risk ``unlocked_store`` if the agents' key can destroy every store, and at ``writing_kit_key`` if the kit has a key that can delete.
    The installed agents keep running. Enable Object Lock, use the printed policies and set ``vault_kit_store_credentials``, or accept the risks once in ``custodes_accept_risks``.
    After you have given the kit its own key, replace the agents' key, which the earlier copies of the kit still have.
  - >-
    Recovery: if the kit's key only reads, a takeover without a terminal needs the agents' key in ``vault_store_credentials``.
    A takeover tests that key before the first change, and does not give the agents a key that cannot write.
