---
- name: Stop the empty nodes, if the playbook writes their data
  ansible.builtin.import_tasks: operations.yml

- name: Step 3 - Prepare the nodes
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 3
    previous: "{{ vault_recovery_result | default({}) }}"
    answers: "{{ __vault_recovery_answers }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result
