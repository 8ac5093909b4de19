---
- name: Prompt for the private age key
  custodes.security_dr.secret_prompt:
    prompt: Enter the private age key that decrypts the snapshots, or paste its file
  no_log: true
  register: __vault_recovery_age_prompt
