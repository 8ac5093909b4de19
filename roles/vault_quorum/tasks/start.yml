---
- name: Start Vault
  custodes.security_dr.hidden_command:
    command: "{{ vault_quorum_start_command }}"
  become: true
  changed_when: true
