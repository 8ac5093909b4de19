---
- name: Prompt for the key shares of the source cluster
  custodes.security_dr.secret_prompt:
    prompt: >-
      Enter the key shares (unseal keys or recovery keys) of the cluster that the snapshot was taken from,
      one at a time or separated by spaces, or paste the output of operator init
    key_threshold: "{{ vault_recovery_result.key_threshold }}"
  no_log: true
  register: __vault_recovery_prompt
