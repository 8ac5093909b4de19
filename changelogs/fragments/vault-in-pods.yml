---
minor_changes:
  - protect_vault - for pods, the store now has the record of the kit, so ``assess_vault`` and the CronJob report an outdated kit.
  - protect_vault - warns if the saved chart and values do not give the installed release, as with a post-renderer.
  - recover_vault_quorum - for pods, the summary now says whether the CronJob is scheduled and can log in.
bugfixes:
  - protect_vault - pods without ``service_registration`` now get backups. Apply ``manifests/rbac/vault-snapshot.yml`` again, which can now read Services.
  - protect_vault - after a failed ``helm upgrade``, the kit no longer silently saves a revision that the pods do not run.
  - recover_vault - a rehearsal or a takeover in another namespace no longer fails at the chart's ClusterRoleBinding.
  - recover_vault - for pods, the summary names each Kubernetes auth mount with a ``token_reviewer_jwt``, and the command that replaces it.
  - recover_vault_quorum - no longer suggests a restore while a crashing pod has its volume, and shows how to remove a liveness probe.
