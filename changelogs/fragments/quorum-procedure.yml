---
minor_changes:
  - recover_vault_quorum - the playbook checks that ``vault_recovery_auth`` is well-formed before it changes a node, and writes a record for every failed run.
  - recover_vault_quorum - with auto-unseal, a lost node without ``retry_join`` joins through the API.
  - controller_kubeconfig - new filter for the playbooks that accept ``vault_recovery_kubernetes``.
bugfixes:
  - recover_vault_quorum - if the cluster has recovered after an interrupted run that changed no data, the next run removes the journal and the locks.
