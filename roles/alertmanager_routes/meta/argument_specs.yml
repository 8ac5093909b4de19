---
argument_specs:
  main:
    short_description: Configure Alertmanager receivers and routes
    description:
      - Writes the entire Alertmanager configuration, checks it with amtool, reloads Alertmanager, and verifies that Alertmanager uses the new configuration.
      - If amtool or Alertmanager rejects the configuration, the role restores all files. It keeps a copy of a configuration that it did not
        write, with the suffix C(.orig), C(.orig.1) and so on.
      - Critical alerts go to every receiver in O(alertmanager_routes_critical). The C(Watchdog) alert goes to an external dead
        man's switch.
      - Without receivers, routes and O(alertmanager_routes_install), C(deploy_monitoring) leaves Alertmanager unchanged.
      - C(docs/guides/monitoring.md) has examples.
    options:
      alertmanager_routes_state:
        description: V(absent) restores the configuration from before the first run, and removes the secrets.
        type: str
        choices: [present, absent]
        default: present
      alertmanager_routes_receivers:
        description:
          - Receivers, keyed by name. Each has a C(type) and the options of that type. Each option that ends in C(_secret) names an entry
            in O(alertmanager_routes_secrets).
          - C(webhook) and C(heartbeat) take C(url) or C(url_secret), C(token_secret), C(token_type) (default C(Bearer)) and C(ca_cert).
            C(heartbeat) also takes C(prometheus), which restricts the receiver to the C(Watchdog) alert from that Prometheus server.
          - C(slack) takes C(url_secret) and C(channel). C(pagerduty) takes C(key_secret). C(opsgenie) and C(jsm) take C(key_secret) and
            C(api_url). C(email) takes C(to).
        type: dict
        default: {}
      alertmanager_routes_default:
        description: Names of the receivers for alerts that are not critical.
        type: list
        elements: str
        default: []
      alertmanager_routes_critical:
        description: >-
          Names of the receivers for critical alerts. At least one is required. Two receivers on separate infrastructure
          are recommended.
        type: list
        elements: str
        default: []
      alertmanager_routes_watchdog:
        description: >-
          Names of the receivers that get the C(Watchdog) alert once a minute. Their type must be C(heartbeat) or C(webhook). No other list
          and no route may use them.
        type: list
        elements: str
        default: []
      alertmanager_routes_secrets:
        description:
          - Secrets, keyed by name. The role writes those that a receiver uses to the directory C(alertmanager-secrets) next to the
            configuration. Only Alertmanager's group can read them.
          - The C(url_secret) of a webhook goes into the configuration itself, because Alertmanager before 0.26 cannot read it from a file.
            These versions also show the URL in their API, which is a risk.
        type: dict
        no_log: true
        default: {}
      alertmanager_routes_smtp:
        description: >-
          SMTP settings. The keys are C(smarthost), C(from), C(hello), C(auth_username), C(auth_identity),
          C(require_tls), and C(auth_password_secret) (the name of an entry in O(alertmanager_routes_secrets)).
        type: dict
        default: {}
      alertmanager_routes_config:
        description:
          - Your own routes, receivers, inhibit rules, time intervals and global settings, in the syntax of C(alertmanager.yml). Mark Go
            templates with C(!unsafe).
          - Your C(route) keeps your alerts to itself if it has a top-level C(receiver), and the role's routes then get only the collection's
            alerts. Otherwise, both get every alert. O(alertmanager_routes_critical) and O(alertmanager_routes_default) can name your
            receivers. For C(inhibit_rules), see C(docs/reference/alert-routing.md).
          - 'The value C({secret: NAME}) refers to an entry in O(alertmanager_routes_secrets). An option that ends in C(_file) gets the path
            of the secret file, and any other option gets the secret itself. The role refuses a secret in an option that the diff shows.'
        type: dict
        default: {}
      alertmanager_routes_templates:
        description: Go templates, keyed by a file name that ends in C(.tmpl). Mark them with C(!unsafe), or use the C(file) lookup.
        type: dict
        default: {}
      alertmanager_routes_mute_time_intervals:
        description: >-
          Names of the time intervals during which the role's routes send nothing. The keys are C(default) and C(critical), and each value is a list.
        type: dict
        default: {}
      alertmanager_routes_install:
        description: Whether to install Alertmanager from the distribution's package.
        type: bool
        default: false
      alertmanager_routes_login:
        description:
          - Whether the Alertmanager of O(alertmanager_routes_install) demands the generated login and serves HTTPS, once its clients are ready.
          - Its peers then use mutual TLS.
          - Set it to V(false) if you protect the server yourself, for example with a reverse proxy.
        type: bool
        default: true
      alertmanager_routes_peers:
        description: >-
          Cluster address (C(HOST:9094)) of every Alertmanager, including this one. If empty, each instance sends every notification. It
          needs O(alertmanager_routes_install), on Debian or Ubuntu. A change restarts Alertmanager, and is undone if that fails.
          The default is the group C(alertmanager).
        type: list
        elements: str
        default: []
      alertmanager_routes_config_file:
        description: Path to the Alertmanager configuration file.
        type: path
        default: /etc/prometheus/alertmanager.yml
      alertmanager_routes_amtool:
        description: Path to amtool, which checks the configuration.
        type: str
        default: amtool
      alertmanager_routes_service:
        description: Name of the systemd service, which the role starts and enables. If empty, the role does not manage the service.
        type: str
        default: prometheus-alertmanager.service
      alertmanager_routes_group:
        description: Group that Alertmanager runs as. This group can read the configuration and the secrets.
        type: str
        default: prometheus
      alertmanager_routes_reload:
        description: >-
          Whether to reload Alertmanager, and to verify that it uses the configuration. If V(false), you must reload
          Alertmanager manually.
        type: bool
        default: true
      alertmanager_routes_url:
        description: Address of Alertmanager as seen from its host. The default stands for HTTPS if the role has given the server TLS.
        type: str
        default: http://127.0.0.1:9093
      alertmanager_routes_ca_cert:
        description: CA certificates for an C(https) URL. Defaults to the system trust store.
        type: path
