---
- name: Write the data directories
  ansible.builtin.import_tasks: operations.yml

- name: Step 4 - Restore the snapshot
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 4
    previous: "{{ vault_recovery_result | default({}) }}"
    answers: "{{ __vault_recovery_answers }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result
