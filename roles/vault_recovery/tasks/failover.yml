---
- name: Change the active site
  ansible.builtin.import_tasks: all_steps.yml
