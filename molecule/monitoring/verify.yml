---
- name: Verify the behavior in the short or the long form
  ansible.builtin.import_playbook: "verify/{{ 'long' if lookup('ansible.builtin.env', 'LAB_EXTRA') == '1' else 'short' }}.yml"
