---
- name: Step 5 - Wait for the survivors, and rejoin the lost nodes
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 5
    previous: "{{ vault_quorum_result | default({}) }}"
    answers: "{{ __vault_quorum_answers.results | default([]) }}"
  register: vault_quorum_result

- name: Continue step 5 if it needs the hosts
  ansible.builtin.include_tasks: again.yml
  when: vault_quorum_result.again
