---
- name: Revoke the root tokens
  custodes.security_dr.vault_token_revoke:
    url: "{{ __vault_recovery_nodes | first }}"
    token: "{{ item.token }}"
  loop: >-
    {{ [__vault_recovery_root | default({}), __vault_recovery_target_root | default({}), __vault_recovery_identity_root | default({})]
    | selectattr('token', 'defined') }}
  loop_control:
    label: root token
  no_log: true
  register: __vault_recovery_revoked
  failed_when: false

- name: Warn if a root token could not be revoked
  ansible.builtin.debug:
    msg: >-
      Cannot revoke a root token that this recovery generated
      ({{ __vault_recovery_not_revoked | map(attribute='msg') | join(' ') }}). Find the token with 'vault list auth/token/accessors'
      and revoke it by its accessor.
  vars:
    __vault_recovery_not_revoked: "{{ __vault_recovery_revoked.results | default([]) | selectattr('msg', 'defined') }}"
  when: __vault_recovery_not_revoked | length > 0
