---
major_changes:
  - >-
    deploy_vault_snapshots playbook, vault_snapshot role - take a verified snapshot of Vault every night with a systemd timer or a Kubernetes
    CronJob. The role sets up least-privilege access to Vault, and exports metrics.
  - >-
    vault_snapshot_backup module - stores one snapshot in several directories and S3 buckets, verifies each copy in its store, and only then
    deletes old snapshots.
minor_changes:
  - >-
    snapshot_vault playbook, vault_raft_snapshot module - take a verified snapshot of Vault now, with a manifest that describes it.
  - >-
    vault_snapshot_fetch module - downloads the newest valid snapshot. If a snapshot is damaged, the module reports the reason and uses the
    previous snapshot.
  - >-
    S3 snapshot stores - support S3-compatible services, encryption, object lock and checksums. A backup reports which protection features
    are not enabled on a bucket.
