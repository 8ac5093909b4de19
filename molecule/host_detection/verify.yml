---
- name: Verify the behavior in the short or the long form
  # The default is for ansible-lint, which reads no variables and runs no lookups when it follows an import.
  ansible.builtin.import_playbook: verify/{{ lab_form | default('long') }}.yml
  vars:
    lab_form: "{{ 'long' if lookup('ansible.builtin.env', 'LAB_EXTRA') == '1' else 'short' }}"
