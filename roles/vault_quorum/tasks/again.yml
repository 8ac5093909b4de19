---
- name: Perform the request of the step
  ansible.builtin.import_tasks: on_hosts.yml

- name: Prompt for a token to promote the non-voters
  custodes.security_dr.secret_prompt:
    prompt: Enter a token with 'update' on sys/storage/raft/promote, or nothing to promote the nodes yourself later
  no_log: true
  register: __vault_quorum_token
  when: vault_quorum_result.request.task == 'ask_token'

- name: Continue the step
  custodes.security_dr.vault_recovery_step:
    options: "{{ __vault_quorum_options }}"
    previous: "{{ vault_quorum_result | default({}) }}"
    answers: "{{ __vault_quorum_answers.results | default([]) }}"
  register: vault_quorum_result

- name: Repeat until the step is finished
  ansible.builtin.include_tasks: again.yml
  when: vault_quorum_result.again
