---
bugfixes:
  - assess_monitoring - ``paged`` needs a page in each form of a failure. It was wrong with a short ``prometheus_retention_time``, a token that the
    listener does not need, a load balancer, a service discovery that drops the target, and ``$value`` in a label.
  - assess_monitoring - a system that was not found is ``unknown`` instead of ``nobody``. To fail on it, set ``monitoring_assess_fail_on=unknown``.
  - assess_monitoring - a probed Grafana, a probe with a renamed instance, and a host with an unrelated alert get a verdict.
  - recover_vault - a resumed run that only reads the canaries again keeps the recovery time of the earlier run.
