---
# If the step must look at the hosts first, plan.yml does that and finishes the step.
- name: Step 1 - Choose the snapshot
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 1
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result
