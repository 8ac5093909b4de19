---
__watchdog_agent: /usr/local/bin/custodes
__watchdog_config_file: /etc/custodes/watchdog.json
__watchdog_credentials_directory: /etc/custodes/credentials

__watchdog_config:
  state_directory: "{{ watchdog_state_directory }}"
  prometheus: "{{ watchdog_prometheus }}"
  alertmanager: "{{ watchdog_alertmanager }}"
  alert: "{{ watchdog_alert }}"
  grace_period: "{{ watchdog_grace_period | int }}"
  heartbeat_age: "{{ watchdog_heartbeat_age | int }}"
  timeout: "{{ watchdog_timeout | int }}"
  reminder_hours: "{{ watchdog_reminder_hours | int }}"
  delivery: "{{ watchdog_delivery }}"
