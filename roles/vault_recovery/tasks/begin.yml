---
- name: Step 1 - Choose the snapshot
  custodes.security_dr.vault_recovery_step:
    through: 1
    options: "{{ __vault_recovery_options }}"
  register: vault_recovery_result

- name: Continue step 1 if it needs the operator or the hosts
  ansible.builtin.include_tasks: again.yml
  when: vault_recovery_result.again
