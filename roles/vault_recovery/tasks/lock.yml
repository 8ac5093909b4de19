---
# A single task takes the lock and reads the free space, because each task takes seconds over a slow connection.
- name: Lock the node for this recovery and read the free space in Vault's data directory
  custodes.security_dr.vault_recovery_lock:
    path: "{{ hostvars[item].vault_recovery_lock_path | default(vault_recovery_lock_path) }}"
    holder: "{{ __vault_recovery_holder }}"
    force_unlock: "{{ vault_recovery_force_unlock }}"
    data_path: "{{ hostvars[item].vault_recovery_data_path | default(vault_recovery_data_path) }}"
  delegate_to: "{{ item }}"
  become: true
  loop: "{{ __vault_recovery_lock_hosts }}"
  register: __vault_recovery_lock
  changed_when: __vault_recovery_lock is changed and not ansible_check_mode
  ignore_unreachable: true
  failed_when: false
