---
- name: Ask the operator
  custodes.security_dr._vault_recovery_questions:
    questions: "{{ vault_recovery_result.request.input.questions }}"
  run_once: true # noqa: run-once[task]
  no_log: true
  register: __vault_recovery_interview
