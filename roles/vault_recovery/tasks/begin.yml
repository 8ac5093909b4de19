---
# If the step needs the age key, plan.yml prompts for the key and finishes the step.
- name: Step 1 - Choose the snapshot
  custodes.security_dr.vault_recovery_step:
    through: 1
    options: "{{ __vault_recovery_options }}"
  register: vault_recovery_result

- name: Ask the hosts that have no vault_api_addr
  ansible.builtin.include_tasks: find_nodes.yml
  when: vault_recovery_result.hosts_to_ask is defined
