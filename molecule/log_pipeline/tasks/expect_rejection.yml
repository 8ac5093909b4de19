---
# invalid_case: a dictionary with name, secondary (the output), and error (a substring of the expected message).
- name: Deploy an invalid output
  block:
    - name: Deploy {{ invalid_case.name }}
      ansible.builtin.include_role:
        name: custodes.security_dr.fluent_bit
      vars:
        fluent_bit_primary: "{{ valid_primary }}"
        fluent_bit_secondary: "{{ invalid_case.secondary }}"

    - name: Record that the role accepted the output
      ansible.builtin.set_fact:
        __accepted: true
  rescue:
    - name: Check that the error names the cause and that nothing changed
      ansible.builtin.assert:
        that:
          - invalid_case.error in ansible_failed_result.msg
          - "'Nothing was changed' in ansible_failed_result.msg or 'Valid types' in ansible_failed_result.msg"
        fail_msg: "{{ ansible_failed_result.msg | default(ansible_failed_result) }}"
        quiet: true

- name: Fail if the role accepted the invalid output
  ansible.builtin.assert:
    that: not (__accepted | default(false))
    fail_msg: "{{ invalid_case.name }} was accepted"
    quiet: true
