---
- name: Unlock the DR cluster
  custodes.security_dr.vault_recovery_request:
    name: unlock
    options: {id: "{{ __dr_drill_target.holder.id }}"}
    host: {lock_path: "{{ item.path }}"}
  delegate_to: "{{ item.item }}"
  become: true
  loop: "{{ __dr_drill_locks.results | default([]) | selectattr('path', 'defined') }}"
  loop_control:
    label: "{{ item.item }}"
