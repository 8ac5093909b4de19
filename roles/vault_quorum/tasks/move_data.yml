---
- name: Stop Vault on the lost node
  custodes.security_dr.hidden_command:
    command: "{{ vault_quorum_stop_command }}"
  become: true
  changed_when: true

- name: Move the lost node's data aside
  custodes.security_dr.vault_raft_data_backup:
    path: "{{ vault_quorum_data_path }}"
    timestamp: "{{ __vault_quorum_timestamp }}"
    move: true
    wait_timeout: "{{ vault_quorum_stop_timeout }}"
  become: true
