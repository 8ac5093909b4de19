---
- name: Step 7 - Write the recovery record
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 7
    previous: "{{ vault_quorum_result | default({}) }}"
    answers: "{{ __vault_quorum_answers.results | default([]) }}"
  register: vault_quorum_result
