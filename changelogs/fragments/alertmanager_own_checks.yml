---
security_fixes:
  - alertmanager_config - warn if Alertmanager logs a Telegram bot token or shows a secret in its API, and refuse a secret in an option that the diff shows.
  - drill_fault - the reason for a stop no longer contains the credentials, path or query of a URL in a label.
bugfixes:
  - alertmanager_config - report why amtool rejects a configuration, refuse text that YAML has converted to a number or a boolean, and warn about a narrowed
    inhibit rule.
  - alertmanager_config - refuse to send other alerts to a heartbeat receiver, and do not send ``DeadMansSwitch`` to the critical and default receivers.
  - alertmanager_delivery_test - test a receiver that gets both a heartbeat and other alerts.
  - drill_fault - an alert that was inhibited before the fault stops the fault when its inhibition ends, or when it fires again.
