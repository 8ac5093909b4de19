---
- name: Check that the role rejects invalid changes
  hosts: app-1
  gather_facts: false
  become: true
  vars:
    without_old: ["{{ root_old | combine({'state': 'absent'}) }}", "{{ root_new }}"]
    outdated: {checked_at: "2020-01-01T00:00:00+00:00"}
    new_root_scan: "{{ endpoint_scan.certificates | selectattr('anchor.subject', 'search', 'new') }}"
    cases:
      - {name: no scan, roots: "{{ without_old }}", message: without an endpoint scan}
      - {name: the old root is needed, roots: "{{ without_old }}", endpoint_scan: "{{ endpoint_scan.certificates }}", message: still chains to lab-old}
      - name: outdated scan
        roots: "{{ without_old }}"
        endpoint_scan: "{{ new_root_scan | map('combine', outdated) }}"
        message: exceeds endpoint_scan_max_age
      - {name: unlisted root, roots: ["{{ root_new }}"], message: would be removed but is not listed in roots}
      - {name: not a root, roots: [{name: leaf, content: "{{ lookup('ansible.builtin.file', lab_old_cert_file) }}"}], message: is not a CA certificate}
  tasks:
    - name: Verify all endpoints
      ansible.builtin.include_tasks: ../tasks/scan_endpoints.yml

    - name: Read the state before the changes
      ansible.builtin.include_tasks: ../tasks/read_state.yml

    - name: Store the state before the changes
      ansible.builtin.set_fact:
        before: "{{ state.stdout_lines }}"

    - name: Check that the role rejects each change
      ansible.builtin.include_tasks: ../tasks/expect_rejection.yml
      loop: "{{ cases }}"
      loop_control:
        loop_var: rejection_case
        label: "{{ rejection_case.name }}"

    - name: Read the state after the changes
      ansible.builtin.include_tasks: ../tasks/read_state.yml

    - name: Check that the hosts are unchanged
      ansible.builtin.assert:
        that: state.stdout_lines == before
        quiet: true
