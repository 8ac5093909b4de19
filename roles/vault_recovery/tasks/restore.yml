---
- name: Step 4 - Restore the snapshot
  custodes.security_dr.vault_recovery_step:
    through: 4
    options: "{{ __vault_recovery_options }}"
    previous: "{{ vault_recovery_result | default({}) }}"
    answers: "{{ __vault_recovery_answers }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result
