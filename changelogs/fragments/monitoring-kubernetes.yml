---
minor_changes:
  - >-
    assess_monitoring, deploy_monitoring, test_alert_delivery - ``monitoring_kubernetes=NAMESPACE`` reaches the servers of the Prometheus Operator
    through port-forwards. The deployment scrapes every pod of Vault and Fluent Bit, alerts on a missing replica and on a stopped backup CronJob,
    and writes the Helm values that the two minutes need.
  - assess_vault - the finding ``timer_disabled`` also reports a suspended CronJob.
  - alertmanager_delivery_test - add the option ``kubernetes``.
