---
- name: Prompt for the key shares
  custodes.security_dr.secret_prompt:
    prompt: Enter the key shares of this cluster, one at a time or separated by spaces, or paste the output of operator init
    key_threshold: "{{ vault_quorum_result.key_threshold }}"
  no_log: true
  register: __vault_quorum_prompt

- name: Count the key shares
  custodes.security_dr.vault_recovery_step:
    through: 2
    options: "{{ __vault_quorum_options }}"
    previous: "{{ vault_quorum_result | default({}) }}"
    answers: "{{ __vault_quorum_answers.results | default([]) }}"
  register: vault_quorum_result
