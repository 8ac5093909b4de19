---
# A standby node can miss the change of keys during a restore. The recovery then restarts Vault on every node over SSH. As this
# race cannot be provoked, the test sets the variable that reports such a node.
- name: Read the start times before the restart
  hosts: vault
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Read the start time of Vault before the restart
      ansible.builtin.raw: stat --format=%.9Y /run/vault.started
      changed_when: false
      register: before

- name: Run the restart step of the recovery
  hosts: localhost
  connection: local
  gather_facts: false
  any_errors_fatal: true
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    vault_recovery_snapshot: latest
    vault_recovery_store: "{{ lab_bucket_store }}"
    vault_recovery_directory: "{{ lab_directory }}/restart"
    vault_recovery_ca_cert: "{{ lab_ca_file }}"
  tasks:
    - name: Begin a recovery
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: begin

    - name: Simulate a node that missed the restore
      ansible.builtin.set_fact:
        __vault_recovery_plan: {action: initialize}
        __vault_recovery_restored: {missed_restore: true}

    - name: Restart Vault on every node
      ansible.builtin.import_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: restart

    - name: Wait until every node is available
      custodes.security_dr.vault_cluster_info:
        nodes: "{{ groups['vault'] | map('extract', hostvars) | map(attribute='vault_api_addr') | list }}"
        ca_cert: "{{ lab_ca_file }}"
        wait_for: serving

- name: Verify that every node was restarted
  hosts: vault
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check that the start time of Vault is later than before the restart
      ansible.builtin.raw: stat --format=%.9Y /run/vault.started
      changed_when: false
      register: after
      failed_when: after.stdout | float <= before.stdout | float
