---
major_changes:
  - >-
    deploy_monitoring playbook, monitoring_rules role - install alerts for Prometheus, Alertmanager, Vault, Loki, the log pipeline and
    certificates. Deploy the alerts to two Prometheus servers that monitor each other, or as a PrometheusRule resource.
    Every alert links to its runbook.
minor_changes:
  - >-
    alertmanager_routes role, alertmanager_config module - configure the receivers and routes of Alertmanager, with two notification paths
    for critical alerts and a heartbeat for an external dead man's switch. If Alertmanager rejects the configuration, the module restores the
    previous configuration.
  - >-
    watchdog role - notifies emergency webhooks when Prometheus or Alertmanager fails.
  - >-
    monitoring_rules - includes a Grafana dashboard, ``files/security-infrastructure.json``.
  - >-
    prometheus_reload module - reloads Prometheus without a restart, and verifies that it evaluates the new rules.
