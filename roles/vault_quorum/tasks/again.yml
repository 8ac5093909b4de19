---
- name: Perform the request of the step
  ansible.builtin.import_tasks: on_hosts.yml

- name: Continue with the results of the hosts
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    previous: "{{ vault_quorum_result | default({}) }}"
    answers: "{{ __vault_quorum_answers.results | default([]) }}"
  register: vault_quorum_result

- name: Give the hosts further work, if there is any
  ansible.builtin.include_tasks: again.yml
  when: vault_quorum_result.again
