---
- name: Stop the other nodes, if the playbook can start them again
  ansible.builtin.import_tasks: operations.yml

- name: Step 3 - Initialize a temporary cluster, or take a safety snapshot
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 3
    options: "{{ __vault_recovery_options }}"
    previous: "{{ vault_recovery_result | default({}) }}"
    answers: "{{ __vault_recovery_answers }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result
