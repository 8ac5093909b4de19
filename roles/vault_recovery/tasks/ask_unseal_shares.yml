---
- name: Prompt for the key shares that unseal the new node
  custodes.security_dr.secret_prompt:
    prompt: Enter the key shares that unseal this cluster today, one at a time or separated by spaces
    key_threshold: "{{ vault_recovery_result.key_threshold }}"
  no_log: true
  register: __vault_recovery_prompt
