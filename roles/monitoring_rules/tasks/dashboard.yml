---
# The Grafana user often owns the dashboard directory or its parent, and could replace the dashboard with a link.
- name: Check that no other user has replaced the dashboard with a link
  custodes.security_dr._call:
    on_host: services.safe_files.read_files
    paths: ["{{ monitoring_rules_dashboard_directory }}/security-infrastructure.json"]
  register: __monitoring_rules_dashboard

- name: Create the dashboard directory
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_directory
    path: "{{ monitoring_rules_dashboard_directory }}"
    mode: "0755"
  when: __monitoring_rules_present

- name: Install the Grafana dashboard
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    path: "{{ monitoring_rules_dashboard_directory }}/security-infrastructure.json"
    content: "{{ (__monitoring_rules_json | replace(__monitoring_rules_default_link, __monitoring_rules_link | to_json)
      if __monitoring_rules_runbook_url else __monitoring_rules_json) | b64encode }}"
    mode: "0644"
  vars:
    __monitoring_rules_json: "{{ lookup('ansible.builtin.file', 'security-infrastructure.json', rstrip=false) }}"
    # Grafana replaces ${__value.text} with the name of the runbook.
    __monitoring_rules_default_link: '"https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/${__value.text}.md"'
    __monitoring_rules_link: >-
      {{ (__monitoring_rules_runbook_url if '{name}' in __monitoring_rules_runbook_url
      else __monitoring_rules_runbook_url.rstrip('/') ~ '/{name}.md')
      | replace('{name}', '${__value.text}') }}
  diff: "{{ ansible_diff_mode and not __monitoring_rules_dashboard.exposed | default(true) }}"
  when: __monitoring_rules_present

- name: Remove the Grafana dashboard
  custodes.security_dr._call:
    on_host: services.safe_files.ensure_file
    path: "{{ monitoring_rules_dashboard_directory }}/security-infrastructure.json"
    state: absent
  when: not __monitoring_rules_present
