---
- name: Delete the restored data
  ansible.builtin.include_tasks: cleanup_vault.yml
  when: __dr_drill_state_file_written is defined

- name: Unlock the DR cluster
  ansible.builtin.include_role:
    name: custodes.security_dr.vault_recovery
    tasks_from: unlock
  vars:
    __vault_recovery_keeps_lock: false
  when: __vault_recovery_lock is defined
