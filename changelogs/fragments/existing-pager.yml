---
minor_changes:
  - dr_drill - the alerting part needs only ``dr_drill_alertmanagers``. Without a receiver to query, the alert counts as accepted, not as delivered.
  - monitoring_rules - check mode lists each alert that would have no series, runs promtool, and checks ``rule_files`` and the service.
bugfixes:
  - >-
    alertmanager_routes - an imported configuration, whose ``route`` has a top-level ``receiver``, no longer pages twice. Your alerts take only your
    routes, and the collection's alerts take the role's routes. If you relied on both, add the missing receivers to your routes or to the role's lists.
  - alert_receiver_info - find an alert in PagerDuty, Opsgenie and Jira Service Management even if its title lacks the marker.
