---
# Assess the monitoring from the first host of the play, which needs promtool but not root.
# With __assess_monitoring_optional, an assessment that cannot run is only a warning.
- name: Predict who is paged for each failure
  custodes.security_dr._monitoring_assessment:
    settings:
      prometheus: "{{ monitoring_prometheus | default('', true) }}"
      kubernetes: "{{ monitoring_kubernetes | default('', true) if inventory_hostname == 'localhost' else '' }}"
      alertmanager: "{{ monitoring_alertmanager | default('', true) }}"
      username: "{{ monitoring_username | default(monitoring_rules_username) | default('', true) }}"
      ca_cert: "{{ monitoring_ca_cert | default('', true) | custodes.security_dr.controller_path }}"
      host_url: "{{ monitoring_rules_url | default('http://127.0.0.1:9090', true) }}"
      host_ca_cert: "{{ monitoring_rules_ca_cert | default('', true) }}"
      promtool: "{{ monitoring_rules_promtool | default('promtool', true) }}"
      skip: "{{ monitoring_assess_skip | default([], true) }}"
      ignore: "{{ monitoring_kubernetes_ignore | default([], true) }}"
      fail_on: "{{ monitoring_assess_fail_on | default('never', true) }}"
      directory: "{{ monitoring_assess_directory | default('.', true) | custodes.security_dr.controller_path }}"
      is_optional: "{{ __assess_monitoring_optional | default(false) }}"
    url_password: "{{ monitoring_password | default(monitoring_rules_password) | default('', true) | string }}"
  run_once: true # noqa: run-once[task]
