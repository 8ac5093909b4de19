---
- name: Ask the operator, or perform another request
  ansible.builtin.include_tasks: "{{ vault_recovery_result.request.task }}.yml"

- name: Continue with the answers to the request
  ansible.builtin.import_tasks: continue_failover.yml
