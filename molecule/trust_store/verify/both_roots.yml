---
- name: Trust both roots
  hosts: apps
  gather_facts: false
  become: true
  vars:
    trust_store_roots: ["{{ root_old }}", "{{ root_new }}"]
  tasks:
    - name: Read the state before the change
      ansible.builtin.include_tasks: ../tasks/read_state.yml

    - name: Store the state before the change
      ansible.builtin.set_fact:
        before: "{{ state.stdout_lines }}"

    - name: Add the new root
      ansible.builtin.include_role:
        name: custodes.security_dr.trust_store

    - name: Read the state after the change
      ansible.builtin.include_tasks: ../tasks/read_state.yml

    - name: Check that the service was restarted
      ansible.builtin.assert:
        that: state.stdout_lines[0] != before[0]
        quiet: true

    - name: Store the state after the change
      ansible.builtin.set_fact:
        before: "{{ state.stdout_lines }}"

    - name: Create the reload marker of an interrupted run
      ansible.builtin.raw: umask 077 && true > /run/custodes-trust-store.reload
      changed_when: true

    - name: Run the role after the interrupted run
      ansible.builtin.include_role:
        name: custodes.security_dr.trust_store

    - name: Read the state after the second run
      ansible.builtin.include_tasks: ../tasks/read_state.yml

    - name: Check that the service was restarted and no file changed
      ansible.builtin.assert:
        that:
          - state.stdout_lines[0] != before[0]
          - state.stdout_lines[1:] == before[1:]
        quiet: true

    - name: Check that the reload marker was removed
      ansible.builtin.raw: test ! -e /run/custodes-trust-store.reload
      changed_when: false

    - name: Check that clients accept both certificates
      ansible.builtin.include_tasks: ../tasks/check_clients.yml
      vars:
        trusted_by_port: {8443: true, 8444: true}
