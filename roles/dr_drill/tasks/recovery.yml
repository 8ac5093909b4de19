---
- name: "{{ __dr_drill_step.name }}"
  ansible.builtin.include_role:
    name: custodes.security_dr.vault_recovery
    tasks_from: "{{ __dr_drill_entry_point }}"
    apply:
      check_mode: "{{ __dr_drill_step.dry_run }}"
  loop: "{{ __dr_drill_step.entry_points }}"
  loop_control:
    loop_var: __dr_drill_entry_point
  vars:
    vault_recovery_drill: "{{ __dr_drill_target.recovery }}"

- name: Check the result of the step '{{ __dr_drill_step.name }}'
  custodes.security_dr._call:
    on_controller: drill.parts.run_step
    arguments: "{{ __dr_drill_step_arguments }}"
    outcome: "{{ vault_recovery_result }}"
