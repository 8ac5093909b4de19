---
major_changes:
  - >-
    recover_vault playbook, vault_recovery role - recover a Vault cluster on new nodes from a Raft snapshot. The snapshot is a file, or the
    newest valid one in a directory or an S3 bucket. If a run stops, the next run continues it.
  - >-
    recover_vault_quorum playbook, vault_quorum role - recover a Vault cluster that has lost the majority of its nodes, with the data of
    the surviving nodes. Lost nodes can join again later.
  - >-
    escrow_vault_snapshot playbook, vault_escrow_snapshot module - create a snapshot that recovery key shares unseal without the KMS. The
    module verifies this on a temporary node that has no access to the KMS.
minor_changes:
  - >-
    vault_recovery - restores only on the cluster that the recovery initialized or that the operator named. It refuses to restore while the
    cluster that the snapshot is from still answers, unless ``vault_recovery_origin_isolated`` is set.
  - >-
    vault_recovery - detects nodes that missed the change of keys during a restore, and restarts Vault on all nodes.
  - >-
    vault_recovery_lock module - locks a Vault node for one recovery, so that a second controller cannot recover the same cluster.
  - >-
    vault_recovery_record module - writes the record of a recovery as JSON, Markdown and one HTML page. The record compares the recovery time
    and the age of the snapshot with their objectives.
  - >-
    vault_cluster_info, vault_health_info, vault_secret_info modules - read the state of a Vault cluster, wait for a state, and verify that
    secrets are readable.
  - >-
    list_vault_snapshots playbook - lists the snapshots of a bucket or a directory as a table.
  - >-
    custodes snapshot - ``--recovery-kit`` writes ``recovery.yml`` and the CA certificates from the configuration of the backup.
  - >-
    vault_recovery - shows the snapshot, its age, the nodes and the login before the first change. A repeated command reports that there is
    nothing to do. A snapshot of Vault is refused on OpenBao, and the reverse, unless ``vault_recovery_allow_other_product`` is set.
  - >-
    vault_recovery - reads from the snapshot how many key shares it needs, and refuses fewer before it initializes a node.
