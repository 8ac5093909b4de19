---
- name: Fail if no host can run the sandbox
  ansible.builtin.fail:
    msg: >-
      Cannot isolate a node: {{ __vault_sandbox.problem }}. Nothing was started. Remove one of these obstacles, or add hosts to the group vault_dr.
  when: __vault_sandbox.problem is defined and __vault_sandbox.host is undefined

- name: Restore the newest snapshot on one isolated node
  custodes.security_dr._call:
    on_controller: drill.parts.prove
    directory: "{{ __dr_drill_directory }}"
  delegate_to: "{{ __vault_sandbox.host | default('localhost') }}"
  become: "{{ __vault_sandbox.host is defined }}"
  check_mode: "{{ __dr_drill_step.dry_run }}"
  register: __dr_drill_outcome

- name: Judge the checks of the isolated node
  custodes.security_dr._call:
    on_controller: drill.parts.run_step
    arguments: "{{ __dr_drill_step_arguments }}"
    outcome: "{{ __dr_drill_outcome }}"
