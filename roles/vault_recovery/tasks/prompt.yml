---
- name: Prompt for the key shares of the source cluster
  ansible.builtin.pause:
    prompt: >-
      Enter at least {{ __vault_recovery_plan.key_threshold }} key shares (unseal keys or recovery keys) of the cluster that the snapshot was taken from,
      on one line, separated by spaces. Press Enter only after the last key share
    echo: false
  no_log: true
  register: __vault_recovery_prompt
  when: vault_recovery_key_shares | length == 0

# With too few key shares, the temporary cluster would get a lower threshold. Its nodes would then reject the correct
# key shares until a restart.
- name: Fail if there are too few key shares
  ansible.builtin.fail:
    msg: >-
      Cannot recover with {{ __vault_recovery_distinct_shares }} distinct key shares: the snapshot needs at least {{ __vault_recovery_plan.key_threshold }}.
      Run the playbook again and enter all key shares on one line, or set vault_recovery_key_shares.{{
      '' if __vault_recovery_plan.seal_type == 'shamir' else ' If you set vault_recovery_auth, you need no key shares.' }}
  vars:
    __vault_recovery_distinct_shares: "{{ __vault_recovery_key_shares | length }}"
  when: __vault_recovery_distinct_shares < __vault_recovery_plan.key_threshold
