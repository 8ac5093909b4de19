---
- name: "{{ __dr_drill_step.name }}"
  custodes.security_dr.drill_step:
