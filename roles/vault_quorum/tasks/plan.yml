---
- name: Step 2 - Check that the quorum is lost and plan the recovery
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 2
    previous: "{{ vault_quorum_result | default({}) }}"
    answers: "{{ __vault_quorum_answers.results | default([]) }}"
  register: vault_quorum_result

- name: Lock the nodes
  ansible.builtin.import_tasks: on_hosts.yml
