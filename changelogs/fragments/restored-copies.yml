---
bugfixes:
  - >-
    A restored copy that backs up to the prefix of its original no longer counts as the same cluster. Its snapshots do
    not flag or skip the original's backup, retention keeps the two apart, and ``latest`` is refused with both names.
    If a recovered cluster has other nodes and another ``cluster_name``, run its backup once with ``--accept-flagged``.
  - >-
    vault_snapshot_fetch, vault_raft_snapshot_find - refuse to choose between the snapshots of two clusters, as a
    recovery does.
  - protect_vault, assess_vault - the region ``us-east-1`` of an S3 server outside of AWS no longer counts as a site.
  - assess_vault - a proxy no longer hides that a directory is on a node.
  - assess_vault - ``node_lost`` fails on PebbleDB.
  - assess_vault - an archived snapshot is no missing permission, and the escrow folder is not called another store.
