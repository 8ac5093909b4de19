---
- name: Perform the operations
  ansible.builtin.import_tasks: operations.yml

- name: Continue with the results of the hosts
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    previous: "{{ vault_recovery_result | default({}) }}"
    answers: "{{ __vault_recovery_answers }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result

- name: Finish the step
  ansible.builtin.import_tasks: again.yml
