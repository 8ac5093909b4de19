---
- name: "{{ __dr_drill_step.name }}"
  custodes.security_dr.drill_step:
  delegate_to: "{{ __dr_drill_step.host }}"
  become: "{{ __dr_drill_step.become }}"
  register: __dr_drill_on_host
