---
- name: Start the recovery
  custodes.security_dr.vault_recovery_step:
    through: 1
    options: "{{ __vault_quorum_options }}"
  register: vault_quorum_result

- name: Continue step 1 if it needs the hosts
  ansible.builtin.include_tasks: again.yml
  when: vault_quorum_result.again
