---
# If the step needs the age key, plan.yml prompts for the key and finishes the step.
- name: Step 1 - Choose the snapshot
  custodes.security_dr.vault_recovery_step:
    through: 1
    options: "{{ __vault_recovery_options }}"
  register: vault_recovery_result
