---
breaking_changes:
  - >-
    Monitoring: Alerts with the same diagnosis share a runbook, and their ``runbook_url`` names the shared page. The links of
    installed rules still lead there. If ``monitoring_rules_runbook_url`` or ``custodes_docs_url`` names your own copy of the
    runbooks, update that copy before you run ``deploy_monitoring``.
bugfixes:
  - "Monitoring: The runbook link of the alert ``HostDetectionBlindSpots``, which 1.0.0 has installed, works again."
