---
minor_changes:
  - monitoring_rules role - warn if Prometheus lacks the targets or the series that the rules read, and name the setting that adds them.
    The module ``prometheus_reload`` has the options ``components`` and ``job_names`` for this check.
  - alertmanager_config, alert_receiver_info - warn that Opsgenie shuts down on 2027-04-05.
  - alert_receiver_info, alertmanager_delivery_test - accept ``EMAIL:TOKEN`` as the token for Jira Service Management.
bugfixes:
  - monitoring_rules and alertmanager_routes roles - two Prometheus replicas with a replica label cause one page.
  - alertmanager_config - discard the alert ``InfoInhibitor`` of kube-prometheus.
  - alertmanager_config - escape labels and annotations for Slack, Opsgenie and Jira Service Management.
    For these receivers, redefine a template such as ``slack.default.title`` instead of ``__subject``.
  - alertmanager_config - send the severity to PagerDuty, and the priority to Opsgenie and Jira Service Management.
