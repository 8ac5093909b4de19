---
# These tasks run on the controller, for deploy_monitoring with monitoring_kubernetes.
- name: Check the labels and annotations
  ansible.builtin.import_tasks: check_rule_settings.yml

- name: Discover the workloads, scrape them, and install their alerts
  custodes.security_dr._call:
    on_controller: monitoring.pods.ensure_alerts
    state: "{{ monitoring_rules_state }}"
    kubernetes: "{{ monitoring_kubernetes }}"
    ignore: "{{ monitoring_kubernetes_ignore | default([], true) }}"
    prometheus: "{{ monitoring_prometheus | default('', true) }}"
    alertmanager: "{{ monitoring_alertmanager | default('', true) }}"
    ca_cert: "{{ monitoring_ca_cert | default('', true) | custodes.security_dr.controller_path }}"
    manifest: "{{ monitoring_rules_kubernetes_manifest }}"
    apply: "{{ monitoring_rules_kubernetes_apply | bool }}"
    jobs: "{{ monitoring_rules_jobs }}"
    labels: "{{ monitoring_rules_labels }}"
    overrides: "{{ monitoring_rules_overrides }}"
    runbook_url: "{{ __monitoring_rules_runbook_url }}"
    expected_targets: "{{ monitoring_rules_expected_targets }}"
    # hostvars lacks the role's defaults, which the discovery replaces.
    components: "{{ hostvars['localhost'].monitoring_rules_components | default(['auto']) }}"
    name: "{{ hostvars['localhost'].monitoring_rules_name | default('') | string }}"
    object_labels: "{{ hostvars['localhost'].monitoring_rules_kubernetes_labels | default({}, true) }}"
