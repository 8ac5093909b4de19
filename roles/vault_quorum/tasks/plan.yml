---
- name: Step 2 - Check that the quorum is lost and plan the recovery
  custodes.security_dr.vault_recovery_step:
    through: 2
    options: "{{ __vault_quorum_options }}"
    previous: "{{ vault_quorum_result | default({}) }}"
    answers: "{{ __vault_quorum_answers.results | default([]) }}"
  register: vault_quorum_result

- name: Ask for the key shares if the recovery needs them
  ansible.builtin.include_tasks: ask_key_shares.yml
  when: vault_quorum_result.request.task == 'ask_key_shares'

- name: Lock the nodes
  ansible.builtin.import_tasks: on_hosts.yml
