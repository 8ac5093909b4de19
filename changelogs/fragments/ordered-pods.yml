---
minor_changes:
  - recover_vault - recover a StatefulSet with ``OrderedReady``, with or without ``retry_join``. A later pod that has data on its volume stops the recovery.
bugfixes:
  - vault_pods_restart - with ``OrderedReady``, do not delete a pod that Kubernetes would not create again because a previous pod is not ready.
