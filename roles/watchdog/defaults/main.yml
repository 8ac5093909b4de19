---
# Set to "absent" to remove the watchdog. Its saved state is kept unless watchdog_purge is true.
watchdog_state: present
watchdog_purge: false

# Servers to check: [{name: a, url: "https://alertmanager-a:9093", ca_cert: /etc/ssl/own.pem}]
# The defaults are the groups prometheus and alertmanager. If you set the Alertmanagers, set the Prometheus servers too.
watchdog_prometheus: "{{ __watchdog_derived.settings.watchdog_prometheus | default([]) }}"
watchdog_alertmanager: "{{ __watchdog_derived.settings.watchdog_alertmanager | default([]) }}"
# Name of the heartbeat alert, which always fires.
watchdog_alert: Watchdog
# Seconds for which a server may be unavailable before the watchdog sends a notification.
watchdog_grace_period: 45
# The watchdog sends a notification if Prometheus has not sent the heartbeat alert for this many seconds.
watchdog_heartbeat_age: 180
# Request timeout in seconds.
watchdog_timeout: 5
# Hours after which an ongoing failure is reported again.
watchdog_reminder_hours: 1

# Webhooks to notify: {destinations: [{name: …, type: slack, url_credential: …}]}. See docs/guides/host-detection.md.
watchdog_delivery: {}
# Secrets, keyed by name. watchdog_delivery refers to a secret by its name, for example url_credential: NAME.
# Encrypt the secrets with ansible-vault.
watchdog_credentials: {}

watchdog_on_calendar: "*:*:0/30"
# Run the agent to verify each change.
watchdog_verify: true
# Directory for the watchdog's state.
watchdog_state_directory: /var/lib/custodes/watchdog
# Python interpreter (3.9 or newer) for the agent. If empty, the role keeps the installed agent's interpreter, or falls
# back to /usr/bin/python3.
watchdog_python: ""
