---
# Each of these files performs the request, calls the step, and comes back here. Ansible has no other loop over several tasks.
- name: Give the hosts further work, if there is any
  # For the imports in that file, ansible-core 2.16 renders this name again, without any results.
  ansible.builtin.include_tasks: "{{ vault_recovery_result.request.task | default('on_hosts') }}.yml"
  when: vault_recovery_result.again | default(false)
  # One worker is enough to skip the task.
  run_once: "{{ not vault_recovery_result.again | default(false) }}" # noqa: run-once[task]
