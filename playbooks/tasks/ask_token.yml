---
# A recovery kit sets vault_ask_token, because its own login only reads.
- name: Prompt for a token that may write
  custodes.security_dr.secret_prompt:
    prompt: Enter a token that may make this change, or nothing to use VAULT_TOKEN or ~/.vault-token
  no_log: true
  register: __vault_token
  when: vault_ask_token | default(false) | bool

- name: Fail if the token of the shell is for another cluster
  custodes.security_dr._call:
    on_controller: kit.token.check_shell
  when: vault_kit_url is defined and __vault_token.user_input | default('', true) | trim | length == 0
