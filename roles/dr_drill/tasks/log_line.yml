---
- name: Log a unique line on the host
  custodes.security_dr.log_marker:
    file: "{{ dr_drill_logs_marker_file | default(omit, true) }}"
  delegate_to: "{{ __dr_drill_step.host }}"
  become: "{{ __dr_drill_step.become }}"
  register: __dr_drill_outcome

- name: Find the line in the secondary backend
  custodes.security_dr.drill_step:
    outcome: "{{ __dr_drill_outcome }}"
