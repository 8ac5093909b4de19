---
- name: Stop Vault on the survivor
  custodes.security_dr.hidden_command:
    command: "{{ vault_quorum_stop_command }}"
  become: true
  changed_when: true

- name: Wait until Vault has stopped, and copy its data aside
  custodes.security_dr.vault_raft_data_backup:
    path: "{{ vault_quorum_data_path }}"
    timestamp: "{{ __vault_quorum_timestamp }}"
    wait_timeout: "{{ vault_quorum_stop_timeout }}"
  become: true
  register: __vault_quorum_backup

- name: Write the new peers to peers.json
  custodes.security_dr.vault_raft_peers_json:
    path: "{{ vault_quorum_data_path }}"
    peers: "{{ __vault_quorum_controller_plan.peers }}"
  become: true

- name: Start Vault
  ansible.builtin.import_tasks: start.yml

- name: Record that the survivors were started as a new cluster
  custodes.security_dr.vault_recovery_record:
    state: step
    step: Create a cluster of the survivors
    directory: "{{ __vault_quorum_directory }}"
    detail:
      backup: "{{ __vault_quorum_backup.backup_path }}"
  run_once: true
