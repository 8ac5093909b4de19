---
# refuse_case: name; role; the options of the role; says, a part of the expected message.
- name: Deploy an invalid configuration
  block:
    - name: Deploy {{ refuse_case.name }}
      ansible.builtin.include_role:
        name: "custodes.security_dr.{{ refuse_case.role }}"
      vars:
        monitoring_rules_config: "{{ refuse_case.config | default({}) }}"
        monitoring_rules_labels: "{{ refuse_case.labels | default({}) }}"
        alertmanager_routes_critical: "{{ refuse_case.critical | default(['first', 'second']) }}"
        alertmanager_routes_peers: "{{ refuse_case.peers | default(['mon-1:9094', 'mon-2:9094']) }}"
        alertmanager_routes_smtp: "{{ refuse_case.smtp | default({}) }}"

    - name: Record that the role accepted the configuration
      ansible.builtin.set_fact:
        __accepted: "{{ refuse_case.name }}"
  rescue:
    - name: Check that the error names the cause
      ansible.builtin.assert:
        that: refuse_case.says in (ansible_failed_result | to_json)
        fail_msg: "{{ ansible_failed_result | to_json }}"
        quiet: true

- name: Fail if the role accepted the invalid configuration
  ansible.builtin.assert:
    that: __accepted is not defined
    fail_msg: "{{ __accepted | default('') }} was accepted"
    quiet: true
