---
- name: Run the drill_fault module
  custodes.security_dr.drill_fault:
    name: "{{ dr_drill_part | replace('_', '-') }}"
    state: "{{ __dr_drill_fault_state }}"
    systemd_unit: "{{ __dr_drill_options.systemd_unit | default(omit) }}"
    kubernetes: "{{ __dr_drill_options.kubernetes | default(omit) }}"
    commands: "{{ __dr_drill_options.commands | default(omit) }}"
    directory: "{{ __dr_drill_options.directory | default(__dr_drill_options.folder) | default(omit) }}"
    stop_condition: "{{ __dr_drill_stop_condition if __dr_drill_watched_urls | length > 0 else omit }}"
    rollback_after: "{{ dr_drill_rollback_after }}"
    wait: "{{ dr_drill_fault_wait }}"
  delegate_to: "{{ __dr_drill_options.host }}"
  become: "{{ __dr_drill_options.become | default(true) }}"
  check_mode: "{{ __dr_drill_rehearsal or ansible_check_mode }}"
  vars:
    __dr_drill_options: "{{ __dr_drill_faults[dr_drill_part] }}"
  register: __dr_drill_fault_task
  # An error must not prevent the drill from writing its record. fault.yml handles the errors of this task.
  ignore_unreachable: true
  failed_when: false
