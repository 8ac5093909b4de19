---
- name: Stop the nodes, if the restore requires a restart
  ansible.builtin.import_tasks: operations.yml

- name: Check that the nodes can start
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    previous: "{{ vault_recovery_result | default({}) }}"
    answers: "{{ __vault_recovery_answers }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result

- name: Start the nodes
  ansible.builtin.import_tasks: operations.yml

- name: Step 5 - Unseal every node and wait until it serves requests
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 5
    previous: "{{ vault_recovery_result | default({}) }}"
    answers: "{{ __vault_recovery_answers }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result
