---
# These tasks run on the controller. They need no managed host, because the Prometheus Operator loads the rules.
- name: Check the labels and annotations
  ansible.builtin.import_tasks: check_rule_settings.yml

- name: Write the PrometheusRule manifest
  ansible.builtin.template:
    src: prometheusrule.yml.j2
    dest: "{{ monitoring_rules_kubernetes_manifest | custodes.security_dr.controller_path }}"
    mode: "0644"
  # The previous manifest may contain secrets.
  diff: false
  # An earlier play may have discovered another Prometheus on this host.
  vars:
    __monitoring_rules_plan: "{{ __monitoring_rules_standard_plan }}"

- name: Apply the PrometheusRule manifest
  ansible.builtin.include_tasks: apply.yml
  when: monitoring_rules_kubernetes_apply | bool
  vars:
    __monitoring_rules_plan: "{{ __monitoring_rules_standard_plan }}"
