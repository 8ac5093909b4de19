---
minor_changes:
  - protect_vault - a later run keeps ``vault_rpo`` and the settings of the agents, also outside of the kit. To return a
    setting to its default, set it to an empty string.
  - protect_vault - ask for the cluster's name before a run weakens the object lock, the encryption or the retention of
    a store. Without a terminal, set ``vault_protect_confirm``.
  - vault_snapshot - add ``vault_snapshot_kubernetes_labels``, ``vault_snapshot_kubernetes_annotations`` and
    ``vault_snapshot_kubernetes_security_context``, for Azure Workload Identity, service meshes and OpenShift.
bugfixes:
  - protect_vault - recognize a store whose ``endpoint_url`` has another spelling, such as a final slash. Such a run
    dropped the object lock, the age encryption and the retention.
  - protect_vault - keep the schedule, the deadline, the claim and the CA ConfigMap of the CronJob.
  - protect_vault - follow ``vault_snapshot_verify``, ``vault_restore_test_verify`` and ``vault_restore_test_state``.
  - assess_vault - beside a kit and without its password, use your own key for the store, or ask for the password.
