---
major_changes:
  - >-
    recover_vault playbook, vault_recovery role - recover a Vault cluster on new nodes from a Raft snapshot. You can specify a snapshot file, or use the
    newest valid snapshot in a directory or an S3 bucket. If a run is interrupted, the next run resumes the recovery.
  - >-
    recover_vault_quorum playbook, vault_quorum role - recover a Vault cluster that has lost the majority of its nodes, using the data on
    the surviving nodes. Lost nodes can join again later.
  - >-
    escrow_vault_snapshot playbook, vault_escrow_snapshot module - create a snapshot that you can unseal with recovery key shares instead of the KMS. The
    module tests the snapshot on a temporary node that has no access to the KMS.
minor_changes:
  - >-
    vault_operator_init module - if the node does not respond, the error explains that the keys may be lost, and how to start again.
  - >-
    vault_recovery - restores a snapshot only to a cluster that the recovery initialized or that the operator confirmed by name. It refuses
    to restore while the source cluster of the snapshot still responds, unless ``vault_recovery_origin_isolated`` is set.
  - >-
    vault_recovery - detects nodes that missed the change of encryption keys during a restore, and restarts Vault on all nodes.
  - >-
    vault_recovery_lock module - locks a Vault node for one recovery, so that a second controller cannot recover the same cluster.
  - >-
    vault_recovery_record module - writes the record of a recovery as JSON, Markdown and one HTML page. The record compares the recovery time
    and the age of the snapshot with their objectives.
  - >-
    vault_cluster_info, vault_health_info, vault_secret_info modules - read the state of a Vault cluster, wait for a state, and verify that
    secrets are readable.
  - >-
    list_vault_snapshots playbook - lists the snapshots in a bucket or a directory as a table.
  - >-
    custodes snapshot - ``--recovery-kit`` writes ``recovery.yml`` and the CA certificates based on the backup configuration.
  - >-
    vault_recovery - shows the snapshot, its age, the nodes and the login method before it changes anything. If you run the playbook again after
    a successful recovery, it reports that there is nothing to do. The role refuses to restore a Vault snapshot to OpenBao, or an OpenBao
    snapshot to Vault, unless ``vault_recovery_allow_other_product`` is set.
  - >-
    vault_recovery - reads the key share threshold from the snapshot. If you provide too few key shares, it fails before it initializes a node.
  - >-
    vault_recovery - if a node misses the restored keys, the role detects it after seconds instead of minutes. If the nodes are not in the
    inventory, it asks you to restart Vault.
