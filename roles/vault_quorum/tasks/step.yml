---
- name: Continue the recovery
  custodes.security_dr.vault_recovery_step:
    through: "{{ vault_quorum_step }}"
    options: "{{ __vault_quorum_options }}"
    previous: "{{ vault_quorum_result | default({}) }}"
  register: vault_quorum_result

- name: Continue the step if it needs the operator or the hosts
  ansible.builtin.include_tasks: again.yml
  when: vault_quorum_result.again
