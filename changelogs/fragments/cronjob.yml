---
minor_changes:
  - vault_snapshot - without ``vault_snapshot_kubernetes_image``, the CronJob runs the official Python image, with the locked libraries from ConfigMaps.
    New variables set a mirror of that image, the pull policy, pull secrets, the service account and the resources.
  - vault_snapshot - the CronJob's agent is smaller, and needs the module ``lzma`` of Python's standard library.
  - protect_vault - after a question, or with ``vault_protect_apply=true``, it applies the CronJob, runs one Job, and reads that snapshot back.
    It deletes outdated ConfigMaps, and ``vault_protect_state=absent`` deletes the CronJob.
  - protect_vault - warns if the snapshot agent of OpenBao's chart uses the same prefix.
bugfixes:
  - protect_vault - a run without the CronJob's earlier manifest no longer resets ``keep_before``.
