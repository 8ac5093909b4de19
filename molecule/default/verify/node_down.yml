---
- name: Change the configuration of another node, whose restart would break the quorum
  hosts: vault[0]
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Read the start time of Vault before the change
      ansible.builtin.raw: stat --format=%.9Y /run/vault.started
      changed_when: false
      register: before

    - name: Verify that the role refuses a change that needs a restart
      vars:
        vault_server_log_level: warn
        vault_server_wait_timeout: 5
      block:
        - name: Run the role with another log level
          ansible.builtin.include_role:
            name: custodes.security_dr.vault_server

        - name: Record that the role did not refuse the change
          ansible.builtin.set_fact:
            restarted_without_quorum: true
      rescue:
        - name: Check that the error names the node that is down
          ansible.builtin.assert:
            that:
              - hostvars[groups['vault'][2]].vault_api_addr in ansible_failed_result.msg
              - "'was restarted' not in ansible_failed_result.msg"

    - name: Read the start time of Vault after the change
      ansible.builtin.raw: stat --format=%.9Y /run/vault.started
      changed_when: false
      register: after

    - name: Check that Vault was not restarted
      ansible.builtin.assert:
        that:
          - restarted_without_quorum is not defined
          - after.stdout == before.stdout
