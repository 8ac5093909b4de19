---
- name: Prompt for the recovery key shares of the escrow snapshot
  custodes.security_dr.secret_prompt:
    prompt: >-
      Enter the recovery key shares that were valid when the escrow snapshot was made,
      one at a time or separated by spaces, or paste the output of operator init
    key_threshold: "{{ vault_recovery_result.key_threshold }}"
  no_log: true
  register: __vault_recovery_prompt
