---
- name: Prepare the step '{{ __dr_drill_step.name }}'
  custodes.security_dr._call:
    on_controller: drill.parts.run_step
    arguments: "{{ __dr_drill_step_arguments }}"
    step: {code: PREPARE_MOVE, state: "{{ __dr_drill_step.code }}"}
  run_once: true # noqa: run-once[task]
  register: __dr_drill_move

# A failure must not end the cleanup, which returns to site A and writes the verdict.
- name: Change the active site, and record the result
  when: __dr_drill_move.is_due
  block:
    - name: "{{ __dr_drill_step.name }}"
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: failover
        apply:
          check_mode: "{{ __dr_drill_step.dry_run }}"
      vars:
        # The command may contain a secret, so it is in no result. The step overrides it only to leave it out.
        vault_recovery_failover: "{{ {'command': vault_failover_command | default('')} | combine(__dr_drill_move.options) }}"

    - name: Record the result of the step '{{ __dr_drill_step.name }}'
      custodes.security_dr._call:
        on_controller: drill.parts.run_step
        arguments: "{{ __dr_drill_step_arguments }}"
        outcome: "{{ vault_recovery_result }}"
      run_once: true # noqa: run-once[task]

  rescue:
    - name: Record the failure of the step '{{ __dr_drill_step.name }}'
      custodes.security_dr._call:
        on_controller: drill.parts.run_step
        arguments: "{{ __dr_drill_step_arguments }}"
        outcome: "{{ ansible_failed_result }}"
      run_once: true # noqa: run-once[task]
