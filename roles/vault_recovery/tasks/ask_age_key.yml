---
- name: Prompt for the private age key
  ansible.builtin.pause:
    prompt: Enter the private age key that decrypts the snapshots (only the line AGE-SECRET-KEY-1...)
    echo: false
  no_log: true
  register: __vault_recovery_age_prompt
