---
- name: Lock and inspect the nodes
  ansible.builtin.import_tasks: operations.yml

- name: Step 2 - Check the cluster and plan the recovery
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 2
    previous: "{{ vault_recovery_result | default({}) }}"
    answers: "{{ __vault_recovery_answers }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result

- name: Finish the step
  ansible.builtin.import_tasks: again.yml
