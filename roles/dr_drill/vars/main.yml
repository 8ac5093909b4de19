---
__dr_drill_all_parts: [vault, logs, certificates, alerting, host_detection, monitoring]
__dr_drill_parts: "{{ dr_drill_parts | custodes.security_dr.drill_part_names }}"
__dr_drill_tagged_parts: >-
  {{ __dr_drill_parts if 'all' in ansible_run_tags else __dr_drill_parts | select('in', ansible_run_tags | custodes.security_dr.drill_part_names) | list }}
__dr_drill_scope: "{{ __dr_drill_tagged_parts | reject('in', ansible_skip_tags | custodes.security_dr.drill_part_names) | list }}"
__dr_drill_rehearsal: "{{ dr_drill_mode == 'rehearsal' }}"
# The Vault drill changes only the isolated DR cluster, so it needs neither a maintenance window nor a confirmation.
__dr_drill_affects_production: "{{ __dr_drill_scope | difference(['vault']) | length > 0 and dr_drill_mode == 'drill' }}"
# The timestamps are strings with minute precision, so they sort chronologically.
__dr_drill_window: ["{{ (dr_drill_window.begin | default('~'))[:16] }}", "{{ (dr_drill_window.end | default(''))[:16] }}"]
__dr_drill_now: "{{ now(utc=true, fmt='%Y-%m-%dT%H:%M') }}"
__dr_drill_directory: "{{ dr_drill_records | custodes.security_dr.controller_path | normpath }}"
__dr_drill_abort_reason: "{{ __dr_drill_part_finish.abort_reason | default('') }}"
# This state file exists while the DR cluster may contain production secrets.
__dr_drill_state_file: "{{ __dr_drill_directory }}/dr-cluster.restored"
__dr_drill_saved_state: "{{ __dr_drill_state_file | custodes.security_dr.drill_cluster_state(__dr_drill_initial_state) }}"
__dr_drill_initial_state:
  schema_version: 1
  hosts: "{{ dr_drill_vault_hosts | join(' ') }}"
  cluster_id: ""
  recovery: "recovery-{{ __dr_drill_start_result.drill.id }}"
__dr_drill_snapshot: "{{ __vault_recovery_found if __vault_recovery_fetched is skipped else __vault_recovery_fetched }}"
__dr_drill_restored_ids: "{{ [__dr_drill_saved_state.cluster_id, (__vault_recovery_restored | default({})).cluster_id | default('')] | select | list }}"
# Nodes that report another cluster than the restored copy. They belong to the temporary cluster only if all of them accept its root token.
__dr_drill_other_nodes: >-
  {{ __dr_drill_nonempty_nodes | selectattr('cluster_id', 'defined') | selectattr('cluster_id')
  | rejectattr('cluster_id', 'in', __dr_drill_restored_ids) | map(attribute='item') | list }}
__dr_drill_token_checks: "{{ __dr_drill_temporary_cluster.results | default([]) }}"
# IDs of the clusters that the drill has created: the restored copy and the temporary cluster.
__dr_drill_drill_cluster_ids: >-
  {{ (__dr_drill_restored_ids + (__dr_drill_token_checks | map(attribute='cluster_id') | list
  if __dr_drill_token_checks | map(attribute='autopilot', default='') is all else [])) | select | unique | list }}
# A node may hold data unless it reports that it is not initialized.
__dr_drill_nonempty_nodes: "{{ __dr_drill_node_health.results | rejectattr('item', 'in', __dr_drill_empty_nodes) | list }}"
__dr_drill_empty_nodes: >-
  {{ __dr_drill_node_health.results | selectattr('initialized', 'defined') | selectattr('initialized', 'false') | map(attribute='item') | list }}
__dr_drill_reported_ids: "{{ __dr_drill_nonempty_nodes | map(attribute='cluster_id', default='') | select | unique | list }}"
# A sealed node reports no ID. Its data belongs to the drill only if this run initialized the cluster.
__dr_drill_owns_data: >-
  {{ __dr_drill_nonempty_nodes | length > 0 and __dr_drill_reported_ids | difference(__dr_drill_drill_cluster_ids) | length == 0
  and (__dr_drill_reported_ids | length > 0 or (__vault_recovery_initialized | default({})).changed | default(false)) }}
# Nodes that may still hold data after the cleanup.
__dr_drill_uncleaned_nodes: >-
  {{ __dr_drill_final_health.results | rejectattr('initialized', 'defined') + __dr_drill_final_health.results | selectattr('initialized', 'defined')
  | rejectattr('initialized', 'false') if __dr_drill_owns_data else __dr_drill_nonempty_nodes }}
__dr_drill_marker: "drill-{{ __dr_drill_start_result.drill.id }}"
# One receiver can get the hooks and both alerts. Each search needs a text that only its own alert contains.
__dr_drill_alert_marker: "{{ __dr_drill_marker }}-alert"
__dr_drill_miner_marker: "{{ __dr_drill_marker }}-miner"
__dr_drill_vault_nodes: "{{ dr_drill_vault_hosts | map('extract', hostvars) | map(attribute='vault_api_addr') | list }}"
__dr_drill_vault_addresses: "{{ groups['vault'] | default([]) | map('extract', hostvars) | map(attribute='vault_api_addr') | list }}"
# API and cluster port of every node of the production cluster.
__dr_drill_vault_production: "{{ __dr_drill_vault_addresses | custodes.security_dr.vault_ports }}"
__dr_drill_faults:
  logs: "{{ dr_drill_logs_fault }}"
  certificates: "{{ dr_drill_certificates_fault }}"
  host_detection: "{{ dr_drill_host_detection_fault }}"
  monitoring: "{{ dr_drill_monitoring_fault }}"
__dr_drill_fault: "{{ __dr_drill_faults[dr_drill_part] }}"
__dr_drill_watched_urls: "{{ __dr_drill_fault.alertmanagers | default(dr_drill_alertmanagers) }}"
__dr_drill_alertmanager_ca: "{{ dr_drill_alertmanager_options.ca_cert | default('') }}"
__dr_drill_stop_condition:
  urls: "{{ __dr_drill_watched_urls }}"
  ca_cert_content: >-
    {{ lookup('ansible.builtin.file', __dr_drill_alertmanager_ca | custodes.security_dr.controller_path) if __dr_drill_alertmanager_ca else omit }}
  url_username: "{{ dr_drill_alertmanager_options.url_username | default(omit) }}"
  url_password: "{{ dr_drill_alertmanager_options.url_password | default(omit) }}"
  labels: "{{ dr_drill_abort_labels }}"
  ignore: "{{ dr_drill_abort_ignore }}"
  unreachable_after: "{{ dr_drill_abort_unreachable_after }}"
  expected_alerts: "{{ __dr_drill_expected[dr_drill_part].anywhere + __dr_drill_fault.expected_alerts | default([]) }}"
  target_alerts: "{{ __dr_drill_expected[dr_drill_part].on_target + [{'alertname': 'MonitoringTarget(Down|Flapping|Vanished)'}] }}"
  instances: "{{ __dr_drill_fault.instances | default(__dr_drill_expected[dr_drill_part].instances + __dr_drill_fault_hosts) | select | list }}"
  cluster: "{{ __dr_drill_fault.cluster | default(omit) }}"
# The host of a Kubernetes fault only runs kubectl.
__dr_drill_fault_hosts: >-
  {{ [] if 'kubernetes' in __dr_drill_fault else [__dr_drill_fault.host, hostvars[__dr_drill_fault.host].ansible_host | default('')] }}
__dr_drill_stops_vault: "{{ __dr_drill_fault.systemd_unit | default(__dr_drill_fault.kubernetes.workload | default('')) is search('vault|bao') }}"
# The alerts that each fault causes: for the stopped service, and for any service that depends on it.
__dr_drill_delayed_logs:
  - {alertname: LogPipeline(Down|Retrying), name: primary}
  - {alertname: LogPipelineQueueFilling, name: primary|}
  - {alertname: LogPipeline(Primary|Secondary)Lagging}
__dr_drill_expected:
  logs:
    instances: ["{{ dr_drill_logs_primary.url | default('') | urlsplit('hostname') | default('', true) }}"]
    on_target: [{alertname: LokiNotReady|LokiRequestsFailing|LokiCanaryMissingEntries}]
    anywhere: "{{ __dr_drill_delayed_logs }}"
  certificates:
    instances: []
    on_target: [{alertname: VaultDown|VaultRequestsFailing|VaultAutopilotUnhealthy|VaultNoFailureTolerance}]
    anywhere: >-
      {{ [{'alertname': 'CertificateNotReady|CertificateRenewalFailing'}] + ([{'alertname': 'VaultRequestsFailing'}] if __dr_drill_stops_vault else []) }}
  host_detection:
    instances: ["{{ dr_drill_host_detection_host }}", "{{ hostvars[dr_drill_host_detection_host].ansible_host | default('') }}"]
    on_target: "{{ __dr_drill_delayed_logs + [{'alertname': 'HostDetection(Finding|Undelivered)'}] }}"
    anywhere: []
  monitoring:
    instances: []
    on_target:
      - {alertname: PrometheusDown|PrometheusNotIngesting|PrometheusRuleEvaluationsMissed}
      - {alertname: "{{ dr_drill_monitoring_labels.alertname | regex_escape }}"}
    anywhere: [{alertname: PrometheusRemoteWriteFailing}]
__dr_drill_uses_cert_manager: "{{ 'certificate' in dr_drill_certificates_renew }}"
__dr_drill_renewal_tasks: "{{ 'renew_cert_manager.yml' if __dr_drill_uses_cert_manager else 'renew_command.yml' }}"
__dr_drill_renewer: >-
  {{ dr_drill_certificates_renew.certificate.namespace ~ '/' ~ dr_drill_certificates_renew.certificate.name if __dr_drill_uses_cert_manager
  else dr_drill_certificates_renew.host }}
# Required variables of each drill part.
__dr_drill_required_vars:
  vault: [dr_drill_vault_hosts, dr_drill_vault_unreachable, vault_recovery_canaries, vault_recovery_snapshot]
  logs: [dr_drill_logs_fault, dr_drill_logs_hosts, dr_drill_logs_primary, dr_drill_logs_secondary]
  certificates:
    - dr_drill_certificates_fault
    - dr_drill_certificates_endpoints
    - dr_drill_certificates_ca_cert
    - dr_drill_certificates_renew
  alerting: [dr_drill_alertmanagers, dr_drill_receiver]
  host_detection: [dr_drill_host_detection_host, dr_drill_host_detection_fault, dr_drill_host_detection_receiver]
  monitoring: [dr_drill_monitoring_fault, dr_drill_alertmanagers, dr_drill_receiver]
__dr_drill_part_details:
  vault:
    title: Vault is restored from the newest snapshot
    description: time until the canaries are readable on every node of the DR cluster
    maximum: "{{ dr_drill_vault_objective }}"
  logs:
    title: Logs tolerate the loss of the primary backend
    description: time until a line of every host is in the secondary backend
    maximum: "{{ dr_drill_logs_objective }}"
  certificates:
    title: Services tolerate the loss of the CA
    description: time from the return of the CA to a renewed certificate
    maximum: "{{ dr_drill_certificates_objective }}"
  alerting:
    title: Alerts reach the receiver
    description: time until DR_DRILL_TEST reaches the receiver
    maximum: "{{ dr_drill_alerting_objective }}"
  host_detection:
    title: Host detection works without the log store
    description: time until the alert about a simulated miner reaches the emergency receiver
    maximum: "{{ dr_drill_host_detection_objective }}"
  monitoring:
    title: Monitoring detects the loss of the primary Prometheus server
    description: time until the alert from the secondary server reaches the receiver
    maximum: "{{ dr_drill_monitoring_objective }}"
