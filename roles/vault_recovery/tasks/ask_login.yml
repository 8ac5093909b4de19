---
- name: Prompt for a token of the cluster that the snapshot was taken from
  custodes.security_dr.secret_prompt:
    prompt: >-
      These nodes cannot generate a root token from key shares. To verify the restored cluster, enter a token that existed
      when the snapshot was taken, has not expired, and may read the canary. Enter nothing to see the other ways
  no_log: true
  register: __vault_recovery_login_prompt
