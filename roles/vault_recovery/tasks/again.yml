---
# A step that is waiting for its request makes the steps after it wait, too. This file also finishes those steps.
# Every host of the play gets the task file of the request. The first host is localhost.
- name: Perform the request of the step
  ansible.builtin.include_tasks: "{{ vault_recovery_result.request.task }}.yml"

- name: Continue the step
  custodes.security_dr.vault_recovery_step:
    options: "{{ __vault_recovery_options }}"
    previous: "{{ vault_recovery_result | default({}) }}"
    answers: "{{ __vault_recovery_answers }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result

- name: Repeat until the step is finished
  ansible.builtin.include_tasks: again.yml
  when: vault_recovery_result.again
