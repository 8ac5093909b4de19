---
# Input: __dr_drill_state, which is either injected or rolled_back.
- name: Roll back any fault left by a killed drill
  ansible.builtin.include_tasks: fault_module.yml
  vars:
    __dr_drill_fault_state: rolled_back
  when: __dr_drill_state == 'injected' and not __dr_drill_rehearsal

- name: Start timing the fault on the controller
  ansible.builtin.set_fact:
    __dr_drill_start_time: "{{ now().timestamp() }}"
    __dr_drill_injected: "{{ not __dr_drill_rehearsal or __dr_drill_injected | default(false) }}"
  when: __dr_drill_state == 'injected'

- name: "{{ 'Inject the fault' if __dr_drill_state == 'injected' else 'Roll back the fault' }}"
  ansible.builtin.include_tasks: fault_module.yml
  vars:
    __dr_drill_fault_state: "{{ __dr_drill_state }}"

- name: Fail if the fault was not injected
  ansible.builtin.fail:
    msg: "{{ __dr_drill_fault_task.msg | default('Cannot inject the fault: its host is unreachable.') }}"
  when: __dr_drill_state == 'injected' and __dr_drill_fault_task.fault is not defined and __dr_drill_fault_task.stopped is not defined

- name: Record the fault and any rollback errors
  custodes.security_dr.drill_part:
    fault_task: "{{ __dr_drill_fault_task | combine({'host': __dr_drill_faults[dr_drill_part].host, 'state': __dr_drill_state}) }}"
  register: __dr_drill_progress

- name: Skip the rest of the drill part if the stop condition is met
  ansible.builtin.fail:
    msg: "{{ __dr_drill_progress.result.failure_reason }}"
  when: __dr_drill_progress.result.stop_reason is defined and not __dr_drill_is_cleanup | default(false)
