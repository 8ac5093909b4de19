---
minor_changes:
  - dr_drill, drill_fault - roll a fault back immediately and abort the drill if an alert fires that the fault does not expect. The host of the fault
    must reach Alertmanager.
  - prometheus_reload - add the options ``cluster_jobs`` and ``contents``.
  - monitoring_rules - the Grafana dashboard links the runbook of every alert, filters every panel by cluster, and marks backups, recoveries and drills.
  - vault_recovery - add ``vault_recovery_metrics_file``.
bugfixes:
  - prometheus_reload - recognize rules that Prometheus has loaded through a relative path, a link or a container mount, and detect loaded rules whose
    expression, durations, labels or annotations are outdated.
