---
# The drill holds the recovery's lock longer than the recovery: it deletes data before and after it.
- name: Lock the DR cluster
  custodes.security_dr._call:
    on_host: vault.recovery.node_tasks.lock
    path: "{{ hostvars[item].vault_recovery_lock_path | default(vault_recovery_lock_path) | default(omit) }}"
    holder: "{{ __dr_drill_target.holder }}"
    force_unlock: "{{ vault_recovery_force_unlock | default('') }}"
  delegate_to: "{{ item }}"
  become: true
  loop: "{{ dr_drill_vault_hosts }}"
  register: __dr_drill_locks
  ignore_unreachable: true
  failed_when: false

- name: Fail if another controller is using the DR cluster
  custodes.security_dr._call:
    on_controller: drill.parts.run_step
    arguments: "{{ __dr_drill_step_arguments }}"
    outcome: "{{ __dr_drill_locks }}"
