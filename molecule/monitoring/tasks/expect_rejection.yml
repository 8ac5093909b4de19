---
# invalid_case: a dictionary with name, role, the role's options, and error (a substring of the expected message).
- name: Deploy an invalid configuration
  block:
    - name: Deploy {{ invalid_case.name }}
      ansible.builtin.include_role:
        name: "custodes.security_dr.{{ invalid_case.role }}"
      vars:
        monitoring_rules_config: "{{ invalid_case.config | default({}) }}"
        monitoring_rules_labels: "{{ invalid_case.labels | default({}) }}"
        alertmanager_routes_critical: "{{ invalid_case.critical | default(['first', 'second']) }}"
        alertmanager_routes_peers: "{{ invalid_case.peers | default(['mon-1:9094', 'mon-2:9094']) }}"
        alertmanager_routes_smtp: "{{ invalid_case.smtp | default({}) }}"

    - name: Record that the role accepted the configuration
      ansible.builtin.set_fact:
        __accepted: "{{ invalid_case.name }}"
  rescue:
    - name: Check that the error names the cause
      ansible.builtin.assert:
        that: invalid_case.error in (ansible_failed_result | to_json)
        fail_msg: "{{ ansible_failed_result | to_json }}"
        quiet: true

- name: Fail if the role accepted the invalid configuration
  ansible.builtin.assert:
    that: __accepted is not defined
    fail_msg: "{{ __accepted | default('') }} was accepted"
    quiet: true
