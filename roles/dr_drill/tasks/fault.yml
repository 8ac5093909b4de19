---
- name: "{{ __dr_drill_step.name }}"
  custodes.security_dr._call:
    on_controller: drill.parts.ensure_fault
    part: "{{ dr_drill_part }}"
    state: "{{ __dr_drill_step.state }}"
  delegate_to: "{{ __dr_drill_step.host }}"
  become: "{{ __dr_drill_step.become }}"
  check_mode: "{{ __dr_drill_step.dry_run }}"
  register: __dr_drill_outcome
  # An error must not prevent the drill from writing its record. The next task handles it.
  ignore_unreachable: true
  failed_when: false
  when: __dr_drill_step.subject not in __dr_drill_on_host.unfit_hosts | default([])

- name: Check the result of the step '{{ __dr_drill_step.name }}'
  custodes.security_dr._call:
    on_controller: drill.parts.run_step
    arguments: "{{ __dr_drill_step_arguments }}"
    outcome: "{{ __dr_drill_outcome }}"
