---
- name: Remove routes and rules from a monitoring host
  hosts: mon-1
  gather_facts: false
  become: true
  tasks:
    - name: Run the roles with state absent
      ansible.builtin.include_role:
        name: "custodes.security_dr.{{ item }}"
      loop: [monitoring_rules, alertmanager_routes]
      vars:
        monitoring_rules_state: absent
        alertmanager_routes_state: absent
        monitoring_rules_login: false

    - name: Check that Prometheus runs without rules, and without the login
      ansible.builtin.raw: curl --silent http://localhost:9090/api/v1/rules
      changed_when: false
      register: __rules
      failed_when: (__rules.stdout | from_json).data.groups | length > 0

    - name: Check that Alertmanager runs without the receivers
      ansible.builtin.raw: "{{ lab_curl }} https://localhost:9093/api/v2/receivers"
      changed_when: false
      register: __receivers
      failed_when: "'first' in __receivers.stdout | from_json | map(attribute='name')"

    - name: Check that no secret and no dashboard is left
      ansible.builtin.raw: find /etc/prometheus /var/lib/grafana -name alertmanager-secrets -o -name security-infrastructure.json
      changed_when: false
      register: __remaining_files
      failed_when: __remaining_files.stdout | length > 0

- name: Remove the watchdog
  hosts: watchdog
  gather_facts: false
  become: true
  tasks:
    - name: Run the role with state absent
      ansible.builtin.include_role:
        name: custodes.security_dr.watchdog
      vars:
        watchdog_state: absent

    - name: Check that no unit is left
      ansible.builtin.raw: find /etc/systemd/system -name 'custodes-watchdog.*'
      changed_when: false
      register: __units
      failed_when: __units.stdout | length > 0
