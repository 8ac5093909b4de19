---
- name: Continue the change of the site
  custodes.security_dr.vault_recovery_step:
    options: "{{ __vault_recovery_options }}"
    previous: "{{ vault_recovery_result }}"
    answers: "{{ __vault_recovery_answers + __vault_recovery_site_answers }}"
  run_once: true # noqa: run-once[task]
  register: vault_recovery_result

- name: Repeat until the site is active
  ansible.builtin.include_tasks: "{{ __vault_recovery_failover_file }}.yml"
  when: vault_recovery_result.again
