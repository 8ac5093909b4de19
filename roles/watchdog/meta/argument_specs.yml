---
argument_specs:
  main:
    short_description: Notify emergency webhooks when Prometheus or Alertmanager fails
    description:
      - Installs the agent and a systemd timer that runs C(custodes watchdog). The role needs only one task per host.
      - Use a host that does not share a failure domain with Prometheus and Alertmanager.
      - C(docs/guides/monitoring.md) describes when the watchdog sends a notification.
    options:
      watchdog_state:
        description: V(absent) removes the watchdog. It also removes the agent, unless another agent command is configured.
        type: str
        choices: [present, absent]
        default: present
      watchdog_purge:
        description: Whether O(watchdog_state=absent) also removes the watchdog's state.
        type: bool
        default: false
      watchdog_prometheus:
        description: >-
          Prometheus servers to check. Each server must be ready, and Alertmanager must receive a heartbeat alert from
          each server. The C(prometheus) label of the alert identifies the sender.
          The default is the group C(prometheus), unless you set O(watchdog_alertmanager).
        type: list
        elements: dict
        default: []
        options: &server
          name:
            description: Name of the server in notifications. For a Prometheus server, use its C(monitoring_rules_name).
            type: str
            required: true
          url:
            description: Base URL of the server, without an API path.
            type: str
            required: true
          ca_cert:
            description: PEM file on the host with the trusted CA certificates. Defaults to the system trust store.
            type: path
          username:
            description: User for basic authentication. Without it, a server that the collection installs gets the generated login.
            type: str
          password_credential:
            description: Name of the entry in O(watchdog_credentials) with the password of that user.
            type: str
      watchdog_alertmanager:
        description: Alertmanager servers to check for the heartbeat alert. The default is the group C(alertmanager). At least one is required.
        type: list
        elements: dict
        default: []
        options: *server
      watchdog_alert:
        description: Name of the heartbeat alert, which always fires.
        type: str
        default: Watchdog
      watchdog_grace_period:
        description: Seconds for which a server may be unavailable before the watchdog sends a notification. Also accepts a duration, such as V(90s).
        type: raw
        default: 45
      watchdog_heartbeat_age:
        description:
          - Maximum age of the heartbeat alert in seconds. If Prometheus has not sent the alert for this long, the watchdog sends a notification.
          - Also accepts a duration, such as V(15m).
        type: raw
        default: 180
      watchdog_timeout:
        description: Request timeout in seconds. Also accepts a duration, such as V(90s).
        type: raw
        default: 5
      watchdog_reminder_hours:
        description: Hours after which an ongoing failure is reported again. Also accepts a duration, such as V(26h).
        type: raw
        default: 1
      watchdog_delivery:
        description: >-
          Webhooks to notify. C(destinations) has the same format as in host detection and needs at least one entry. To
          keep a destination option secret, add C(_credential) to its name (for example, C(url_credential)) and set it
          to the name of an entry in O(watchdog_credentials).
        type: dict
        default: {}
      watchdog_credentials:
        description: Secrets, keyed by name. Only root can read them (mode 0600); systemd passes them to the service.
        type: dict
        no_log: true
        default: {}
      watchdog_on_calendar:
        description: Schedule, in systemd C(OnCalendar) format.
        type: str
        default: "*:*:0/30"
      watchdog_verify:
        description: Whether to run the agent to verify each change. If the run fails, the play fails.
        type: bool
        default: true
      watchdog_state_directory:
        description: Directory for the watchdog's state.
        type: path
        default: /var/lib/custodes/watchdog
      watchdog_python:
        description: >-
          Python interpreter (3.9 or newer) for the agent. If empty, the role keeps the installed agent's interpreter,
          or falls back to C(/usr/bin/python3).
        type: str
        default: ""
