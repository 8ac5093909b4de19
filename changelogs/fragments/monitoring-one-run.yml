---
minor_changes:
  - >-
    monitoring_rules - on an existing Prometheus, discover the jobs, the components, the directory, ``promtool`` and the reload method, and add the
    missing ``rule_files`` entry. Variables win, and installed alerts stay. Existing Vault targets need no ``cluster`` label.
  - monitoring_rules - omit a new alert that would notify without a failure, such as ``Watchdog`` without its own route, and warn.
  - monitoring_rules - add the alert ``GrafanaDown`` and the reload method ``signal``.
  - alertmanager_routes - without receivers and routes, leave Alertmanager unchanged.
  - deploy_monitoring - end with the assessment, which replaces the list of alerts without series in check mode.
bugfixes:
  - monitoring_rules - the alerts on a rate can fire on an existing Prometheus with a scrape interval above 30 s.
  - monitoring_rules - ``LogPipelineOutputMissing`` ignores a Fluent Bit that never had the output ``primary`` or ``secondary``.
