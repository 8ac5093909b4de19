---
- name: Step 7 - Write the recovery record
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 7
    previous: "{{ vault_recovery_result | default({}) }}"
    answers: "{{ __vault_recovery_answers }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result
