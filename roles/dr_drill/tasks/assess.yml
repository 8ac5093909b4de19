---
- name: "{{ __dr_drill_step.name }}"
  custodes.security_dr._call:
    on_controller: drill.vault_assessment.assess
  register: __dr_drill_outcome

- name: Judge the assessment and the kit
  custodes.security_dr._call:
    on_controller: drill.parts.run_step
    arguments: "{{ __dr_drill_step_arguments }}"
    outcome: "{{ __dr_drill_outcome }}"
