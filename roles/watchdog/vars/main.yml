---
__watchdog_agent: /usr/local/bin/custodes
__watchdog_config_file: /etc/custodes/watchdog.json
__watchdog_credentials_directory: /etc/custodes/credentials
__watchdog_ca_file: /etc/custodes/ca/monitoring.pem
__watchdog_ca: "{{ lookup('custodes.security_dr._call', 'monitoring.tls.find_ca') }}"

__watchdog_config: >-
  {{ {
    'state_directory': watchdog_state_directory,
    'prometheus': watchdog_prometheus,
    'alertmanager': watchdog_alertmanager,
    'alert': watchdog_alert,
    'grace_period': watchdog_grace_period | custodes.security_dr._call('inputs.texts.duration', 'watchdog_grace_period'),
    'heartbeat_age': watchdog_heartbeat_age | custodes.security_dr._call('inputs.texts.duration', 'watchdog_heartbeat_age'),
    'timeout': watchdog_timeout | custodes.security_dr._call('inputs.texts.duration', 'watchdog_timeout'),
    'reminder_hours': watchdog_reminder_hours | custodes.security_dr._call('inputs.texts.duration', 'watchdog_reminder_hours', 'h'),
    'delivery': watchdog_delivery,
  } }}
__watchdog_with_login: >-
  {{ {'config': __watchdog_config, 'credentials': watchdog_credentials}
  | custodes.security_dr._call('monitoring.login.add_to_watchdog', __watchdog_ca_file if __watchdog_stored.missing | default(none) == [] else '') }}
