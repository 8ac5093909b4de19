---
- name: Step 6 - Read the canaries and wait until the cluster is fault-tolerant
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 6
    previous: "{{ vault_quorum_result | default({}) }}"
    answers: "{{ __vault_quorum_answers.results | default([]) }}"
  register: vault_quorum_result

- name: Continue step 6 if it needs the hosts
  ansible.builtin.include_tasks: again.yml
  when: vault_quorum_result.again
