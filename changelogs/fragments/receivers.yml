---
minor_changes:
  - assess_monitoring - a verdict shows its targets and the evidence on its receiver. A receiver without a known delivery is marked as unproven.
  - assess_monitoring - if the collection's alerts reach no receiver, the report prints the value of ``monitoring_rules_labels`` that routes them.
  - test_alert_delivery - the test takes your own routes to a receiver without a test route, and works from ``monitoring_prometheus`` without an inventory.
  - test_alert_delivery - a passed test leaves an expired silence that matches no alert, which ``assess_monitoring`` reads as evidence.
bugfixes:
  - assess_monitoring - a receiver whose notifications fail is no longer ``paged``, and a heartbeat that is always refused no longer counts.
  - assess_monitoring - the error for Thanos Query, VictoriaMetrics and Amazon Managed Service for Prometheus says which address is needed.
  - deploy_monitoring - on Kubernetes, the address of a deleted pod no longer counts as an Alertmanager that cannot be read.
