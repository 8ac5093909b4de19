bugfixes:
  - S3 stores - with botocore 1.45.16, every error lost its code. A wrong clock read as a missing permission, and an upload
    with a bad digest was repeated without a checksum. The store now uses only the public API of botocore.
  - protect_vault - the run tests the kit's key by reading the backups, and assesses the cluster with that key. With SSE-KMS
    and the manual's policy, the key could read nothing, and the result was still good. Add ``kms:Decrypt`` to such a key.
  - protect_vault - each bucket takes its own key for the kit, so two stores no longer force the risk ``writing_kit_key``.
    If the nodes have a role, the playbook offers that key too, and reads the bucket's settings with it. Without it, a node
    tests the bucket, so a correct one is no longer the risk ``unlocked_store``.
  - protect_vault - the playbook connects to a new S3 store before it asks for the keys. If the store or the heartbeat service
    has a company's CA, it uses Vault's CA or asks for the file. For a store that only the nodes reach, set
    ``vault_store_credentials=role``.
  - vault_snapshot - if the store refuses the agents' key, the message says how to enter a new one.
  - protect_vault - if the seal names its KMS key by an alias, a snapshot shows the real key, so the bucket's default key is used.
  - S3 stores - the agents' own lock no longer replaces the event hold of a bucket's default retention.
  - A second site's ``/etc/custodes`` gets the mode 0755 also with a strict umask, so the agent can read its configuration.
  - vault_snapshot - a backup copies the newest escrow snapshot to each further bucket, so a second region also survives the
    loss of the seal key. A changed or unreadable escrow snapshot fires ``VaultEscrowOutdated``.
  - assess_vault - for a lost seal key, a snapshot with a date in the future no longer hides newer data.
  - prove_vault, dr_drill - an escrow snapshot that is listed but unreadable is a failed check, like a missing one.
  - assess_vault - ``server_file_lost`` also reports a program that only one of several buckets has lost.
  - vault_snapshot - ``VaultBucketAtRisk`` fires if the snapshots lose their lock or their versioning, or if the bucket keeps
    each of them for a year or more against the retention.
  - assess_vault, dr_drill - one of several S3 stores that refuses its key is the finding ``key_refused``, which fails the drill.
  - dr_drill - the drill fails if the kit's key cannot read the earlier version of a locked snapshot.
minor_changes:
  - protect_vault - ``--check`` needs no key. It writes the policies of both keys and the lifecycle rules into
    ``vault-bucket-setup``, with the commands that apply them. A real run no longer prints the policies. The plan states the
    expected size of each bucket.
breaking_changes:
  - protect_vault - the run stops at the risk ``bucket_at_risk`` if a bucket grows without limit, or if a lifecycle rule
    reaches something that a recovery reads. It stops at ``expiring_key`` if a key is a temporary token. Before the upgrade,
    run it with ``--check``, and apply the three files.
  - assess_vault - beside a kit that has its own key for the store, the playbook tests that key, and so asks for the kit's
    password. Without it, the recoveries from that store are ``unknown``. For a run without a terminal, set
    ``vault_kit_password``, or run it in the kit.
