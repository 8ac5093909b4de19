---
- name: Check the rollback of an update that fails while it writes
  hosts: app-1
  gather_facts: false
  become: true
  tasks:
    - name: Read the state before the update
      ansible.builtin.include_tasks: ../tasks/read_state.yml

    - name: Store the state before the update
      ansible.builtin.set_fact:
        before: "{{ state.stdout_lines }}"

    - name: Install a broken update program
      ansible.builtin.raw: |
        cat > /usr/local/sbin/update-ca-certificates <<'END'
        #!/bin/sh
        : > /etc/ssl/certs/ca-certificates.crt
        echo "no space left on device" >&2
        exit 1
        END
        chmod 0755 /usr/local/sbin/update-ca-certificates
      changed_when: true

    - name: Check that adding a third root fails
      ansible.builtin.include_tasks: ../tasks/expect_rejection.yml
      vars:
        rejection_case:
          name: with a broken update
          roots: ["{{ root_old }}", "{{ root_new }}", "{{ root_next }}"]
          message: "no space left on device All changes were rolled back."

    - name: Remove the broken update program
      ansible.builtin.raw: rm /usr/local/sbin/update-ca-certificates
      changed_when: true

    - name: Read the state after the update
      ansible.builtin.include_tasks: ../tasks/read_state.yml

    - name: Check that the hosts are unchanged
      ansible.builtin.assert:
        that: state.stdout_lines == before
        fail_msg: "{{ before | symmetric_difference(state.stdout_lines) }}"
        quiet: true

    - name: Check that clients accept both certificates
      ansible.builtin.include_tasks: ../tasks/check_clients.yml
      vars:
        trusted_by_port: {8443: true, 8444: true}
