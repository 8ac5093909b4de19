---
- name: Replace a node
  ansible.builtin.import_tasks: all_steps.yml
  vars:
    __vault_recovery_replaces_node: true
