---
argument_specs:
  main:
    short_description: Install alerts for Prometheus, Alertmanager, Vault, the log pipeline and certificates
    description:
      - Installs the rule group C(monitoring-health), reloads Prometheus, and verifies that Prometheus evaluates the rules.
      - If you set C(tasks_from) to V(kubernetes), the role writes a C(PrometheusRule) instead.
    options: &options
      monitoring_rules_state:
        description: If V(absent), the role removes the rules and scrape jobs, and reloads Prometheus. The package is not uninstalled.
        type: str
        choices: [present, absent]
        default: present
      monitoring_rules_install:
        description: >-
          Whether to install Prometheus from the distribution's packages. If V(true), the role manages the whole
          C(prometheus.yml). If V(false), it adds only the rules, and optionally a file with scrape jobs.
        type: bool
        default: false
      monitoring_rules_login:
        description:
          - Whether the Prometheus of O(monitoring_rules_install) demands the generated login and serves HTTPS, once its clients are ready.
          - Set it to V(false) if you protect the server yourself, for example with a reverse proxy.
        type: bool
        default: true
      monitoring_rules_components:
        description: >-
          Components that this Prometheus monitors, in addition to Prometheus itself. A secondary server that monitors the primary
          needs only V(alertmanager). By default, an existing Prometheus keeps its installed components, and gets those that it scrapes.
          With derived targets, the default follows the inventory. For another new server, and in a manifest without discovery, it is all components.
        type: list
        elements: str
        choices: [alertmanager, grafana, vault, fluent_bit, loki, certificates, vault_snapshot, host_detection, dr_drill, vault_canary]
      monitoring_rules_name:
        description: >-
          Name of this Prometheus server. It is added as a label to the Watchdog alert. The default is the inventory
          name.
        type: str
      monitoring_rules_jobs:
        description: >-
          Mapping from the job names in the rules to your own job names. A value is one name or a list. Each name must be unique.
          On an existing Prometheus, the role discovers the jobs that you omit.
        type: dict
        default: {}
      monitoring_rules_labels:
        description: Additional labels for every alert. A value can be a dictionary by severity, and the label can then be C(severity) itself.
        type: dict
        default: {}
      monitoring_rules_overrides:
        description: >-
          Changes by alert name. The keys are C(enabled), C(threshold), C(for), C(keep_firing_for), C(severity), C(labels) and
          C(annotations). If an alert has two rules, the keys C(warning) and C(critical) contain the changes for one of them.
        type: dict
        default: {}
      monitoring_rules_runbook_url:
        description: >-
          URL of the directory with your copy of C(docs/runbooks/alerts). If the URL contains C({name}), the role replaces that
          with the name of the page, such as C(vault-down). If empty, the links follow the inventory variable C(custodes_docs_url).
        type: str
        default: ""
      monitoring_rules_expected_targets:
        description: >-
          Minimum number of targets by job, for the alert C(MonitoringTargetVanished). Set V(0) for a job that you have removed.
          Jobs that this role writes need no entry.
        type: dict
        default: {}
      monitoring_rules_targets:
        description: >-
          Scrape targets for each job, as C(HOST:PORT). The V(vault-health) and V(loki-ready) jobs take URLs instead.
          List every Prometheus server, including this one. To set the label C(cluster), replace a list with a mapping from
          cluster names to lists. The V(vault) and V(vault-health) jobs require this label.
          With O(monitoring_rules_install), the groups of the inventory give the default.
        type: dict
        default: {}
      monitoring_rules_scrape_options:
        description: Additional scrape options by job. Store secrets in files, and refer to them with options such as C(credentials_file).
        type: dict
        default: {}
      monitoring_rules_blackbox:
        description: >-
          C(HOST:PORT) of a blackbox_exporter, for the jobs V(vault-health) and V(loki-ready).
          With O(monitoring_rules_install), the role installs one by default.
        type: str
        default: ""
      monitoring_rules_scrape_file:
        description: >-
          File with the scrape jobs for an existing Prometheus. The C(scrape_config_files) setting must include this file
          (Prometheus 2.43 or newer). If empty, the role configures no scrape jobs.
        type: str
        default: ""
      monitoring_rules_alertmanagers:
        description: C(HOST:PORT) of the Alertmanagers that receive the alerts, by default the group C(alertmanager). Requires O(monitoring_rules_install).
        type: list
        elements: str
        default: []
      monitoring_rules_config:
        description: Additional options, merged into C(prometheus.yml). Requires O(monitoring_rules_install).
        type: dict
        default: {}
      monitoring_rules_directory:
        description: >-
          Directory for the rule files, which the role adds to C(rule_files) if needed. The default is a directory that Prometheus reads, or else
          C(rules) beside its configuration. For a new Prometheus and for a container, it is C(/etc/prometheus/rules).
        type: path
      monitoring_rules_dashboard_directory:
        description: Directory on this host from which Grafana provisions dashboards. If empty, no dashboard is installed.
        type: str
        default: ""
      monitoring_rules_promtool:
        description: Path to promtool, which checks the rules before they are installed. By default, the role searches C(PATH), and then beside Prometheus.
        type: str
      monitoring_rules_reload:
        description: >-
          How to reload Prometheus. V(service) uses systemd, which sends a signal. V(http) needs
          C(--web.enable-lifecycle). V(signal) sends SIGHUP to the process. The default is the first of these that is available.
        type: str
        choices: [service, http, signal]
      monitoring_rules_service:
        description: Name of the Prometheus systemd service.
        type: str
        default: prometheus
      monitoring_rules_url:
        description: Address of Prometheus as seen from the host. The default stands for HTTPS if the role has given the server TLS.
        type: str
        default: http://127.0.0.1:9090
      monitoring_rules_ca_cert:
        description: Path on the host to the CA certificates used to verify the Prometheus server. Defaults to the system trust store.
        type: str
        default: ""
      monitoring_rules_username:
        description: Username for basic authentication to Prometheus.
        type: str
        default: ""
      monitoring_rules_password:
        description: Password for O(monitoring_rules_username).
        type: str
        no_log: true
        default: ""
      monitoring_rules_kubernetes_manifest:
        description: Path to the manifest on the controller, relative to the directory where you run ansible-playbook.
        type: str
        default: monitoring-health.prometheusrule.yml
      monitoring_rules_kubernetes_namespace:
        description: Namespace of the C(PrometheusRule).
        type: str
        default: monitoring
      monitoring_rules_kubernetes_labels:
        description: Labels that the Prometheus Operator uses to select rules.
        type: dict
        default: {prometheus: k8s, role: alert-rules}
      monitoring_rules_kubernetes_apply:
        description: >-
          Whether to apply the manifest as well. With C(monitoring_kubernetes), the playbook asks unless this is set. Otherwise,
          it needs the C(kubernetes.core) collection and its Python package on the controller.
        type: bool
        default: false
  kubernetes:
    short_description: Install the same alerts as a C(PrometheusRule)
    description: Writes the manifest on the controller, and applies it if O(monitoring_rules_kubernetes_apply) is set.
    options: *options
  operator:
    short_description: (Internal) Install the alerts for the workloads that the playbook discovers
    description: This entry point is private to the playbook C(deploy_monitoring).
    options: *options
