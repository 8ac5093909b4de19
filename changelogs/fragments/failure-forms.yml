---
bugfixes:
  - assess_monitoring - reports ``paged`` only if an alert arrives for every way in which the failure can show in the metrics. The verdict could be wrong
    with a short ``prometheus_retention_time``, a scrape that sends a token although Vault needs none, a load balancer, a service discovery that drops the target, and ``$value`` in a label.
  - assess_monitoring - a system that was not found is ``unknown`` instead of ``nobody``. To fail on it, set ``monitoring_assess_fail_on=unknown``.
  - assess_monitoring - a probed Grafana, a probe with a renamed instance, and a host with an unrelated alert get a verdict.
  - recover_vault - a resumed run that only reads the canaries again keeps the recovery time of the earlier run.
