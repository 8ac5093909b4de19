---
# If set to absent, the role removes the rules and the scrape configuration, and reloads Prometheus. The package is not uninstalled.
monitoring_rules_state: present

# Whether to install Prometheus from the distribution's packages. If true, the role manages the whole prometheus.yml. If
# false, it adds only the rules, and optionally a file with scrape jobs, to an existing Prometheus.
monitoring_rules_install: false
# Whether that Prometheus demands the generated login, once its clients have it. It does not if you set monitoring_rules_username.
monitoring_rules_login: true

# Components that this Prometheus monitors, in addition to Prometheus itself. On a secondary server that monitors the primary,
# [alertmanager] is enough. By default, an existing Prometheus gets the components that it scrapes, and a new one gets
# those of the inventory, or all if you set monitoring_rules_targets.
monitoring_rules_components: "{{ __monitoring_rules_derived.settings.monitoring_rules_components | default(__monitoring_rules_plan.components) }}"
# Name of this Prometheus server. It is added as a label to the Watchdog alert. Each Prometheus has its own heartbeat.
monitoring_rules_name: "{{ inventory_hostname }}"
# Your job names, instead of the discovered ones: {vault: vault-prod, node: node-exporter}.
monitoring_rules_jobs: {}
# Additional labels for every alert: {team: security}.
monitoring_rules_labels: {}
# Changes by alert name: {LokiNotReady: {for: 1m, severity: warning}, HostClockSkew: {enabled: false}}.
monitoring_rules_overrides: {}
# URL of the directory with your copy of docs/runbooks/alerts. If empty, the alerts link to the repository of the collection.
monitoring_rules_runbook_url: ""
# Minimum number of targets by job, for MonitoringTargetVanished: {vault: 3, spire-agent: 0}. Jobs that this role writes need no entry.
monitoring_rules_expected_targets: {}

# Scrape targets as HOST:PORT, by job: {prometheus: [a:9090, b:9090], alertmanager: [a:9093, b:9093]}. List every
# Prometheus server, including this one. To set the label `cluster`, group the targets: {vault: {prod: [v1:8200, v2:8200]}}.
# The jobs vault and vault-health require this label.
# With monitoring_rules_install, the groups of the inventory give the default.
monitoring_rules_targets: "{{ __monitoring_rules_derived.settings.monitoring_rules_targets | default({}) }}"
# Additional scrape options by job: {vault: {scheme: https, tls_config: {ca_file: /etc/prometheus/ca.pem}}}.
monitoring_rules_scrape_options: {}
# HOST:PORT of a blackbox_exporter, for the jobs vault-health and loki-ready. The targets of these jobs are URLs.
# With monitoring_rules_install, the role installs one by default.
monitoring_rules_blackbox: "{{ __monitoring_rules_derived.settings.monitoring_rules_blackbox | default('') }}"
# File with the scrape jobs for an existing Prometheus. The scrape_config_files setting must include this file (Prometheus 2.43
# or newer). If empty, the role configures no scrape jobs.
monitoring_rules_scrape_file: ""
# HOST:PORT of the Alertmanagers that receive the alerts. This option and monitoring_rules_config require monitoring_rules_install.
# The default is the group alertmanager.
monitoring_rules_alertmanagers: "{{ __monitoring_rules_derived.settings.monitoring_rules_alertmanagers | default([]) }}"
# Additional options for prometheus.yml, such as {global: {external_labels: {region: eu}}, remote_write: […]}.
monitoring_rules_config: {}

# Directory for the rule files. By default, one that Prometheus reads, or `rules` beside prometheus.yml.
monitoring_rules_directory: "{{ __monitoring_rules_plan.directory }}"
monitoring_rules_promtool: "{{ __monitoring_rules_plan.promtool }}"

# Directory on this host from which Grafana provisions dashboards. If empty, the role installs no dashboard.
monitoring_rules_dashboard_directory: ""

# How to reload Prometheus: service (systemd sends a signal), http (needs --web.enable-lifecycle) or signal. By default, the first that works.
monitoring_rules_reload: "{{ __monitoring_rules_plan.reload }}"
monitoring_rules_service: prometheus
# Address of Prometheus as seen from the host.
monitoring_rules_url: http://127.0.0.1:9090
monitoring_rules_ca_cert: ""
monitoring_rules_username: ""
monitoring_rules_password: ""

# The remaining options apply only to Kubernetes.
# Path to the manifest on the controller, relative to the directory where you run ansible-playbook.
monitoring_rules_kubernetes_manifest: monitoring-health.prometheusrule.yml
monitoring_rules_kubernetes_namespace: monitoring
# Labels that the Prometheus Operator uses to select rules.
# The default is {prometheus: k8s, role: alert-rules}. As a template, it lets {} work with hash_behaviour=merge.
monitoring_rules_kubernetes_labels: "{{ __monitoring_rules_kubernetes_labels_default }}"
# Whether to apply the manifest as well, using the kubectl configuration.
monitoring_rules_kubernetes_apply: false
