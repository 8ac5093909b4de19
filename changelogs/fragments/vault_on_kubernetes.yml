---
minor_changes:
  - recover_vault and recover_vault_quorum - add ``vault_recovery_kubernetes``, which recovers Vault in pods through ``kubectl``.
  - Vault modules - add the connection options ``kubernetes``, ``resolve`` and ``tls_server_name``.
  - vault_pods_restart module - restarts the pods of a cluster one at a time, and unseals them.
bugfixes:
  - recover_vault_quorum - a node that has already restarted with an empty data directory counts as lost, instead of stopping the recovery.
