---
- name: Step 6 - Read the canaries and wait until the cluster is fault-tolerant
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 6
    previous: "{{ vault_recovery_result | default({}) }}"
    answers: "{{ __vault_recovery_answers }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result

- name: Finish the step
  ansible.builtin.import_tasks: again.yml
