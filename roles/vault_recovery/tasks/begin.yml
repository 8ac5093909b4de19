---
# If the step needs the age key or the addresses of the hosts, plan.yml asks for them and finishes the step.
- name: Step 1 - Choose the snapshot
  custodes.security_dr.vault_recovery_step:
    through: 1
    options: "{{ __vault_recovery_options }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result
