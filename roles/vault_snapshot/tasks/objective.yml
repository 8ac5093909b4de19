---
# vault_rpo must not shorten a retention or a time limit that is in effect. A new host has none of these files.
- name: Read the settings of the installed agent
  ansible.builtin.slurp:
    src: "{{ item }}"
  loop: "{{ __vault_snapshot_deployed_files }}"
  register: __vault_snapshot_deployed
  failed_when: false
  # The configuration may contain a secret.
  no_log: true
  when: __vault_snapshot_plan.config | length > 0

- name: Report settings that do not suit vault_rpo
  ansible.builtin.debug:
    msg: "Warning: {{ item }}"
  loop: "{{ __vault_snapshot_store_plan.warnings }}"
  loop_control:
    label: vault_rpo
