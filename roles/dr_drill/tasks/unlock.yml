---
- name: Unlock the DR cluster
  custodes.security_dr._call:
    on_controller: recovery.requests.unlock
    lock_id: "{{ __dr_drill_target.holder.id }}"
    lock_path: "{{ item.path }}"
  delegate_to: "{{ item.item }}"
  become: true
  loop: "{{ __dr_drill_locks.results | default([]) | selectattr('path', 'defined') }}"
  loop_control:
    label: "{{ item.item }}"
