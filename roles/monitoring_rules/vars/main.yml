---
# The plan for a Prometheus that the role installs, and for Kubernetes. For an existing server, the discovery replaces these values.
__monitoring_rules_standard_plan:
  components: [alertmanager, grafana, vault, fluent_bit, loki, certificates, vault_snapshot, host_detection, dr_drill, vault_canary]
  directory: /etc/prometheus/rules
  has_directory: false
  promtool: promtool
  reload: service
  config_file: /etc/prometheus/prometheus.yml
  entries: [] # the patterns that rule_files lacks
  jobs: {}
  instances: {} # the targets of each kind that shares a job
  record: "" # a comment with the jobs and instances, for the next run
  intervals: {}
  shortest_interval: 0
  unfit: {} # the reason for each alert that would fire without a failure
  routes: [] # of each Alertmanager, if Watchdog is new
  external_labels: {}
  awaited: {} # the deadlines of the derived targets
__monitoring_rules_plan: >-
  {{ __monitoring_rules_standard_plan | combine(__monitoring_rules_discovery.plan | default('{}' | b64encode) | b64decode | from_json,
  __monitoring_rules_derived.plan | default({})) }}
__monitoring_rules_job_names: "{{ __monitoring_rules_plan.jobs | combine(monitoring_rules_jobs) }}"
__monitoring_rules_own_routes: "{{ groups.all | map('extract', hostvars) | selectattr('alertmanager_routes_critical', 'defined') | list | length > 0 }}"
__monitoring_rules_adds_entries: "{{ __monitoring_rules_plan.entries | length > 0 }}"
__monitoring_rules_writes_config: "{{ monitoring_rules_install | bool or __monitoring_rules_adds_entries }}"
__monitoring_rules_edited_config: >-
  {{ __monitoring_rules_config_stat.content | default('')
  | custodes.security_dr._call('monitoring.rule_files.extend_config', __monitoring_rules_plan.entries, __monitoring_rules_config_file) }}
__monitoring_rules_root: "{{ role_path | dirname }}"
# Each set of rules has one source file. Rules for other roles are stored in the role that writes their metrics.
__monitoring_rules_sources:
  monitoring-health: "{{ __monitoring_rules_root }}/monitoring_rules/files/monitoring-health.rules.yml"
  vault-snapshot: "{{ __monitoring_rules_root }}/vault_snapshot/files/vault-snapshot.rules.yml"
  host-detection: "{{ __monitoring_rules_root }}/host_detection/files/host-detection.rules.yml"
  dr-drill: "{{ __monitoring_rules_root }}/dr_drill/files/dr-drill.rules.yml"
  vault-canary: "{{ __monitoring_rules_root }}/vault_canary/files/vault-canary.rules.yml"
__monitoring_rules_external_components: {vault_snapshot: vault-snapshot, host_detection: host-detection, dr_drill: dr-drill, vault_canary: vault-canary}
# Your job names and labels apply to the rules of all roles.
__monitoring_rules_all_rules:
  groups: "{{ query('ansible.builtin.file', *__monitoring_rules_sources.values()) | map('from_yaml') | map(attribute='groups') | flatten }}"
__monitoring_rules_docs_url: "{{ custodes_docs_url | default('', true) }}"
__monitoring_rules_runbook_url: >-
  {{ monitoring_rules_runbook_url or (__monitoring_rules_docs_url and __monitoring_rules_docs_url.rstrip('/') ~ '/runbooks/alerts') }}
__monitoring_rules_customized: >-
  {{ __monitoring_rules_all_rules | custodes.security_dr.monitoring_rules(monitoring_rules_components
  | difference(__monitoring_rules_external_components), monitoring_rules_name, monitoring_rules_jobs, monitoring_rules_labels,
  overrides=monitoring_rules_overrides, runbook_url=__monitoring_rules_runbook_url, expected_targets=monitoring_rules_expected_targets,
  scrape_configs=__monitoring_rules_scrape_configs, _plan=__monitoring_rules_plan,
  other_jobs=not monitoring_rules_install | bool or 'scrape_config_files' in monitoring_rules_config) }}
# The scrape jobs that this role writes.
__monitoring_rules_scrape_configs: >-
  {{ ((monitoring_rules_config.scrape_configs | default(__monitoring_rules_own_scrape_configs)) if monitoring_rules_install | bool
  else __monitoring_rules_own_scrape_configs if monitoring_rules_scrape_file else []) if __monitoring_rules_present else [] }}
__monitoring_rules_own_scrape_configs: "{{ (lookup('ansible.builtin.template', 'scrape.yml.j2') | from_yaml).scrape_configs or [] }}"
__monitoring_rules_enabled_groups: >-
  {{ (['monitoring-health'] + __monitoring_rules_external_components | dict2items | selectattr('key', 'in', monitoring_rules_components)
  | map(attribute='value') | list) if __monitoring_rules_present else [] }}
__monitoring_rules_obsolete_paths: >-
  {{ __monitoring_rules_paths | reject('in', __monitoring_rules_enabled_groups | map('regex_replace', '^(.*)$', monitoring_rules_directory ~ '/\1.yml')) }}
__monitoring_rules_present: "{{ monitoring_rules_state == 'present' }}"
__monitoring_rules_checked_components: "{{ (['prometheus'] + monitoring_rules_components) if __monitoring_rules_present else [] }}"
__monitoring_rules_paths: >-
  {{ __monitoring_rules_sources.keys() | map('regex_replace', '^(.*)$', monitoring_rules_directory ~ '/\1.yml') | list }}
__monitoring_rules_other_files: >-
  {{ [monitoring_rules_scrape_file] | select | list + ([__monitoring_rules_config_file] if __monitoring_rules_writes_config else []) }}
# The files that this run wrote or removed.
__monitoring_rules_changed_results: >-
  {{ ((__monitoring_rules_written | default({})).results | default([]) + (__monitoring_rules_removed | default({})).results | default([])
  + [__monitoring_rules_scrape_written | default({}), __monitoring_rules_scrape_removed | default({}), __monitoring_rules_configured | default({}),
  __monitoring_rules_extended | default({})])
  | selectattr('changed', 'defined') | selectattr('changed') | list }}
__monitoring_rules_changed_paths: "{{ __monitoring_rules_changed_results | map(attribute='path', default='') | select | unique }}"

__monitoring_rules_package: prometheus
__monitoring_rules_hold_file: /run/systemd/system/prometheus.service.d/custodes-not-configured.conf
__monitoring_rules_config_file: "{{ __monitoring_rules_plan.config_file }}"
__monitoring_rules_signature: "# Written by the role custodes.security_dr.monitoring_rules"
__monitoring_rules_header: "{{ __monitoring_rules_signature }}, which replaces the whole file. Previous file: *.orig"
__monitoring_rules_backup_file: "{{ __monitoring_rules_config_file }}.{{ 'orig' if monitoring_rules_install | bool else 'before-custodes' }}"
__monitoring_rules_backup_files: "{{ [__monitoring_rules_backup_file] if __monitoring_rules_writes_config else [] }}"
__monitoring_rules_config_stat: >-
  {{ __monitoring_rules_previous_files.files | selectattr('path', 'equalto', __monitoring_rules_config_file) | first | default({}) }}
# The files that the package or the operator wrote. Such a file may contain secrets.
__monitoring_rules_unmanaged_files: >-
  {{ __monitoring_rules_previous_files.files | map(attribute='path')
  | zip(__monitoring_rules_previous_files.files | map(attribute='content') | map('b64decode'))
  | rejectattr('1', 'match', __monitoring_rules_signature | regex_escape) | map('first') | list }}
__monitoring_rules_config_unmanaged: "{{ __monitoring_rules_config_file in __monitoring_rules_unmanaged_files }}"
# The diff is not shown if another user could rename a file with secrets to one of these paths.
__monitoring_rules_show_diff: "{{ ansible_diff_mode and not __monitoring_rules_existing.exposed }}"
# Without --syntax-only, promtool reads every file that the configuration names, as root, including the links of another user.
# In check mode, the certificates may not exist yet.
__monitoring_rules_check_config: >-
  {{ [monitoring_rules_promtool, 'check', 'config']
  + (['--syntax-only'] if __monitoring_rules_existing.exposed or (ansible_check_mode and __monitoring_rules_stored.changed | default(false)) else []) }}
__monitoring_rules_password: "{{ lookup('custodes.security_dr._call', 'monitoring.login.provide_password') }}"
# The options with the generated login and TLS, by job. Only a Prometheus that the role installs has the file with the password.
__monitoring_rules_logins: "{{ lookup('custodes.security_dr._call', 'monitoring.tls.describe_clients') if monitoring_rules_install | bool else {} }}"
__monitoring_rules_base_config:
  global:
    scrape_interval: "{{ __monitoring_rules_scrape_interval }}"
    scrape_timeout: "{{ __monitoring_rules_scrape_timeout }}"
    evaluation_interval: 10s
  rule_files: ["{{ monitoring_rules_directory }}/*.yml"]
  alerting:
    # Alertmanager deduplicates the alerts of two replicas only if all their labels are equal.
    alert_relabel_configs:
      - {action: labeldrop, regex: "{{ __monitoring_rules_replica_labels | join('|') }}"}
    alertmanagers:
      - "{{ {'static_configs': [{'targets': monitoring_rules_alertmanagers}]} | combine(__monitoring_rules_logins.alertmanager | default({})) }}"
  scrape_configs: "{{ __monitoring_rules_own_scrape_configs }}"
# Unless it is an external label, `replica` describes a target, such as a database.
__monitoring_rules_replica_labels: >-
  {{ ['prometheus_replica', '__replica__'] + monitoring_rules_config.global.external_labels | default({}, true) | intersect(['replica']) }}
# The two-minute objective for alert delivery depends on these intervals.
__monitoring_rules_scrape_interval: 10s
__monitoring_rules_scrape_timeout: 5s
# Scrape options of jobs that do not serve their metrics at /metrics.
__monitoring_rules_job_options:
  vault: {metrics_path: /v1/sys/metrics, params: {format: [prometheus]}, scheme: https}
  fluent-bit: {metrics_path: /api/v2/metrics/prometheus}
  vault-health: {metrics_path: /probe, params: {module: [vault_health]}}
  loki-ready: {metrics_path: /probe, params: {module: [http_2xx]}}
__monitoring_rules_derived_options: "{{ __monitoring_rules_derived.settings.monitoring_rules_scrape_options | default({}) }}"
__monitoring_rules_blackbox_config: /etc/prometheus/custodes-blackbox.yml
__monitoring_rules_blackbox_drop_in: /etc/systemd/system/prometheus-blackbox-exporter.service.d/custodes.conf
__monitoring_rules_blackbox_program: /usr/bin/prometheus-blackbox-exporter
# Prometheus scrapes the blackbox_exporter, and passes the target as a parameter.
__monitoring_rules_blackbox_jobs: [vault-health, loki-ready]
__monitoring_rules_probe_relabeling:
  - {source_labels: [__address__], target_label: __param_target}
  - {source_labels: [__param_target], target_label: instance}
  - {target_label: __address__, replacement: "{{ monitoring_rules_blackbox }}"}
# These secrets belong in separate files. Otherwise, anyone who can read the Prometheus configuration could read them.
__monitoring_rules_public_settings:
  monitoring_rules_scrape_options: "{{ monitoring_rules_scrape_options }}"
  monitoring_rules_config: "{{ monitoring_rules_config }}"
  monitoring_rules_targets: "{{ monitoring_rules_targets }}"
  monitoring_rules_alertmanagers: "{{ monitoring_rules_alertmanagers }}"
  monitoring_rules_blackbox: "{{ monitoring_rules_blackbox }}"
__monitoring_rules_rule_settings:
  monitoring_rules_labels: "{{ monitoring_rules_labels }}"
  monitoring_rules_overrides: "{{ monitoring_rules_overrides }}"
  monitoring_rules_runbook_url: "{{ monitoring_rules_runbook_url }}"
  custodes_docs_url: "{{ __monitoring_rules_docs_url }}"
__monitoring_rules_inline_secrets: "{{ __monitoring_rules_public_settings | custodes.security_dr._call('inputs.secrets.inline_secrets') }}"
__monitoring_rules_scrape_jobs: "{{ monitoring_rules_targets | dict2items | selectattr('value') | map(attribute='key') | sort }}"
__monitoring_rules_reload:
  url: "{{ monitoring_rules_url }}"
  ca_cert: "{{ monitoring_rules_ca_cert | default(omit, true) }}"
  url_username: "{{ monitoring_rules_username | default(omit, true) }}"
  url_password: "{{ monitoring_rules_password | string if monitoring_rules_password else omit }}"
  timeout: 30
  rules: "{{ __monitoring_rules_paths }}"
  files: "{{ __monitoring_rules_other_files }}"
  method: "{{ monitoring_rules_reload }}"
  service: "{{ monitoring_rules_service }}"
  jobs: "{{ __monitoring_rules_jobs }}"
# Jobs whose alerts must reach a receiver within two minutes.
__monitoring_rules_jobs: >-
  {{ ['prometheus', 'alertmanager', 'vault', 'vault-health', 'fluent-bit', 'loki', 'loki-ready']
  | difference(__monitoring_rules_job_names) + __monitoring_rules_job_names.values() | list | flatten }}

__monitoring_rules_manifest:
  apiVersion: monitoring.coreos.com/v1
  kind: PrometheusRule
  metadata:
    name: monitoring-health
    namespace: "{{ monitoring_rules_kubernetes_namespace | string }}"
    labels: "{{ __monitoring_rules_kubernetes_labels }}"
  spec:
    groups: "{{ __monitoring_rules_customized.groups | selectattr('name', 'in', __monitoring_rules_enabled_groups) }}"

__monitoring_rules_kubernetes_labels_default: {prometheus: k8s, role: alert-rules}
__monitoring_rules_kubernetes_labels: >-
  {{ monitoring_rules_kubernetes_labels
  | custodes.security_dr._call('inputs.texts.merged_default', __monitoring_rules_kubernetes_labels_default,
  lookup('ansible.builtin.config', 'DEFAULT_HASH_BEHAVIOUR')) }}
