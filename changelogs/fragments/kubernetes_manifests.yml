---
minor_changes:
  - agent_install - add ``snapshot_only``, which builds a compressed agent for a ConfigMap.
  - deploy_monitoring - write the ``PrometheusRule`` if ``monitoring_rules_kubernetes_manifest`` is set.
  - fluent_bit_config - return the manifest as ``config_map``.
  - monitoring_rules - add the alert ``CertificateNotReady``. No alert fired for a cert-manager Certificate that had lost its Secret.
  - Add Roles for Kubernetes and a kustomization in ``manifests/rbac``.
bugfixes:
  - deploy_log_pipeline - with ``fluent_bit_manifest``, need neither hosts nor ``log_pipeline_backends``.
  - fluent_bit - compare the ConfigMap with the cluster in check mode, and remove the keys of the previous format.
  - monitoring_rules - a healthy Certificate, Vault cluster or target no longer hides a faulty one in another namespace or cluster, whatever
    the value of ``honorLabels``.
  - monitoring_rules - keep ``CertificateExpiring`` firing when the expired certificate makes the probe fail.
  - monitoring_rules - quote all values in the ``PrometheusRule``, and remove labels that are no longer set.
  - vault_snapshot - the CronJob manifest works with ``kubectl apply``, and an upgrade does not change the files of a running Job.
