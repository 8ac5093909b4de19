---
- name: Start Vault
  ansible.builtin.import_tasks: start.yml

# If Vault used its old data in another folder, it could elect a leader together with the next node that does the same.
- name: Check that Vault uses the empty folder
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

    - name: Stop Vault where it does not use that folder
      ansible.builtin.raw: "{{ vault_quorum_stop_command }}"
      become: true
      changed_when: true
      when: not __vault_quorum_raft_data.in_use | default(false)

    - name: Fail if Vault does not use that folder
      ansible.builtin.fail:
        msg: >-
          Vault was started on {{ inventory_hostname }}, but has no database open in {{ vault_quorum_data_path }} after 30 s. It was stopped again,
          because old data in another folder could create a second cluster. The survivors are serving requests. Read the log of Vault on this host, and
          compare 'path' of the storage stanza in its configuration with vault_quorum_data_path. Then run this again.
      when: not __vault_quorum_raft_data.in_use | default(false)
