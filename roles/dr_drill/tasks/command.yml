---
- name: "{{ __dr_drill_step.name }}"
  ansible.builtin.command:
    argv: "{{ __dr_drill_commands[dr_drill_part] }}"
  vars:
    __dr_drill_commands:
      certificates: "{{ dr_drill_certificates_renew.command | default(dr_drill_certificates_renew.commands[__dr_drill_step.host]) }}"
      host_detection: "{{ dr_drill_host_detection_command }}"
  delegate_to: "{{ __dr_drill_step.host }}"
  become: "{{ __dr_drill_step.become }}"
  # The command may contain a secret. The next task reports an error without it.
  no_log: true
  register: __dr_drill_outcome
  changed_when: true
  ignore_unreachable: true
  failed_when: false
  when: __dr_drill_step.subject not in __dr_drill_on_host.unfit_hosts | default([])

- name: Check the result of the step '{{ __dr_drill_step.name }}'
  custodes.security_dr._call:
    on_controller: drill.parts.run_step
    arguments: "{{ __dr_drill_step_arguments }}"
    outcome: "{{ __dr_drill_outcome }}"
