---
- name: Check that the role rejects the change
  block:
    - name: Run the role
      ansible.builtin.include_role:
        name: custodes.security_dr.trust_store
      vars:
        trust_store_roots: "{{ rejection_case.roots }}"
        trust_store_endpoint_scan: "{{ rejection_case.endpoint_scan | default([]) }}"

    - name: Fail because the role accepted the change
      ansible.builtin.fail:
        msg: "The role accepted an invalid change: {{ rejection_case.name }}"
  rescue:
    - name: Check the error message
      ansible.builtin.assert:
        that: rejection_case.message in ansible_failed_result.msg | default('')
        fail_msg: "{{ ansible_failed_result.msg | default(ansible_failed_result) }}"
        quiet: true
