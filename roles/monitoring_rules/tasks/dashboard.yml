---
- name: Create the dashboard directory
  ansible.builtin.file:
    path: "{{ monitoring_rules_dashboard_directory }}"
    state: directory
    mode: "0755"
  when: __monitoring_rules_present and monitoring_rules_dashboard_directory | length > 0

- name: Install the Grafana dashboard
  ansible.builtin.copy:
    src: security-infrastructure.json
    dest: "{{ monitoring_rules_dashboard_directory }}/"
    mode: "0644"
  when: __monitoring_rules_present and monitoring_rules_dashboard_directory | length > 0

- name: Remove the Grafana dashboard
  ansible.builtin.file:
    path: "{{ monitoring_rules_dashboard_directory }}/security-infrastructure.json"
    state: absent
  when: not __monitoring_rules_present and monitoring_rules_dashboard_directory | length > 0
