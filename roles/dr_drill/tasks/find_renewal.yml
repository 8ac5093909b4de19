---
- name: "{{ __dr_drill_step.name }}"
  ansible.builtin.command:
    argv: [sh, -c, 'test -x "$(command -v "$0")" || test "$(command -v "$0")" = "${0##*/}"', "{{ dr_drill_certificates_renew.command[0] }}"]
  delegate_to: "{{ __dr_drill_step.host }}"
  become: "{{ __dr_drill_step.become }}"
  no_log: true
  register: __dr_drill_outcome
  check_mode: false
  changed_when: false
  ignore_unreachable: true
  failed_when: false

- name: Check the result of the step '{{ __dr_drill_step.name }}'
  custodes.security_dr.drill_step:
    outcome: "{{ __dr_drill_outcome }}"
