---
- name: Prompt for the key shares
  ansible.builtin.pause:
    prompt: Enter the key shares of this cluster on one line, separated by spaces. Press Enter only after the last key share
    echo: false
  no_log: true
  register: __vault_quorum_prompt

- name: Count the key shares
  custodes.security_dr.vault_recovery_step:
    through: 2
    options: "{{ __vault_quorum_options }}"
    previous: "{{ vault_quorum_result | default({}) }}"
    answers: "{{ __vault_quorum_answers.results | default([]) }}"
  register: vault_quorum_result
