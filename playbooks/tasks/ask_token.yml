---
# A recovery kit sets vault_ask_token, because its own login only reads.
- name: Prompt for a token that may write
  custodes.security_dr.secret_prompt:
    prompt: Enter a token that may make this change, or nothing to use VAULT_TOKEN or ~/.vault-token
  no_log: true
  register: __vault_token
  when: vault_ask_token | default(false) | bool
