---
- name: Take over the backups, and update the kit
  ansible.builtin.include_tasks: "{{ role_path }}/../../playbooks/tasks/take_over.yml"
  vars:
    __vault_takeover: "{{ vault_recovery_result.request.input | combine(__vault_takeover_keys.secrets) }}"
