---
minor_changes:
  - deploy_monitoring - evaluates every new alert on the live data of an existing Prometheus first. It omits an alert whose precondition
    your setup lacks, such as fault tolerance on a single node, and announces an alert that reports a real failure.
  - monitoring_rules - a label can have one value for each severity, which can also rename the severity.
  - monitoring_rules filter - the threshold of your own rule accepts both a number and a duration.
bugfixes:
  - deploy_monitoring - a fresh certificate with a short lifetime no longer pages during the deployment on an existing Prometheus.
  - deploy_monitoring - a suspended or deleted CronJob no longer waits ten minutes for its alert if Prometheus also monitors backups on hosts.
  - deploy_monitoring - on Kubernetes, reports a workload as watched only if Prometheus has its current metrics, and its alert has a receiver.
    The summary lists the heartbeat as remaining work until Alertmanager has delivered one.
