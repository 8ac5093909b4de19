---
minor_changes:
  - monitoring_rules role - add ``monitoring_rules_overrides``, ``monitoring_rules_runbook_url`` and ``monitoring_rules_expected_targets``.
  - monitoring_rules role - a value of ``monitoring_rules_jobs`` can be a list.
  - monitoring_rules role - add alerts for the storage, remote write and service discovery of Prometheus, clocks, disks, crash loops, Vault's audit log,
    a lagging primary log output, silent inputs, and a degraded Loki.
breaking_changes:
  - monitoring_rules role - Vault targets need a ``cluster`` label. Group them by cluster in ``monitoring_rules_targets``.
    ``monitoring_rules_labels`` no longer accepts labels that distinguish alerts, such as ``cluster`` and ``namespace``.
  - monitoring_rules role - ``MonitoringTargetVanished`` reports a job, and no longer has an ``instance`` label.
bugfixes:
  - monitoring_rules role - ``VaultSealed`` no longer fires for an unsealed node without ``cluster_name``.
  - monitoring_rules role - a boot, the replacement of a Vault node, and one failed scrape neither fire nor resolve an alert.
  - monitoring_rules role - a Prometheus that stores no samples stops its heartbeat, and does not report its targets as missing.
  - monitoring_rules role - ``LogPipelineDown`` no longer flaps on a quiet host, and a short pause of Prometheus fires no alert.
  - monitoring_rules role - a host name such as ``www.example.ca`` does not count as a CA, and the first failure of SPIRE fires its alert.
