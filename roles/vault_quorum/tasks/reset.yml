---
- name: Step 3 - Move the data of the lost nodes aside
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 3
    previous: "{{ vault_quorum_result | default({}) }}"
    answers: "{{ __vault_quorum_answers.results | default([]) }}"
  register: vault_quorum_result

- name: Continue step 3 if a lost node is reachable
  ansible.builtin.include_tasks: again.yml
  when: vault_quorum_result.again
