---
- name: Start Vault
  ansible.builtin.import_tasks: start.yml

# Vault may be configured with another directory that still has the old data. Two nodes with old data could elect their own leader.
- name: Check that Vault uses the empty directory
  when: not ansible_check_mode
  block:
    - name: Wait until Vault has its database open in vault_quorum_data_path
      custodes.security_dr.vault_raft_peers_info:
        path: "{{ vault_quorum_data_path }}"
      become: true
      register: __vault_quorum_raft_data
      until: __vault_quorum_raft_data.in_use | default(false)
      retries: 30
      delay: 1
      failed_when: false

    - name: Stop Vault if it does not use vault_quorum_data_path
      custodes.security_dr.hidden_command:
        command: "{{ vault_quorum_stop_command }}"
      become: true
      changed_when: true
      when: not __vault_quorum_raft_data.in_use | default(false)

    - name: Fail if Vault does not use vault_quorum_data_path
      ansible.builtin.fail:
        msg: >-
          Vault was started on {{ inventory_hostname }}, but has no database open in {{ vault_quorum_data_path }} after 30 s. The playbook stopped Vault again,
          because old data in another directory could create a second cluster. The survivors are serving requests. Check Vault's log on this host, and
          compare 'path' in Vault's storage stanza with vault_quorum_data_path. Then run the playbook again.
      when: not __vault_quorum_raft_data.in_use | default(false)
