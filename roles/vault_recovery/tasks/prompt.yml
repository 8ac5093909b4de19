---
- name: Prompt for the key shares of the origin cluster
  ansible.builtin.pause:
    prompt: Key shares of the cluster that the snapshot was taken from, separated by spaces (input is hidden)
    echo: false
  no_log: true
  register: __vault_recovery_prompt

- name: Fail if there are no key shares
  ansible.builtin.fail:
    msg: >-
      Cannot recover without key shares: vault_recovery_key_shares is empty, and no key shares were entered at the
      prompt. With Shamir, they unseal the nodes. With an auto-unseal, they generate the root token that reads the
      canaries, unless vault_recovery_auth is set. Nothing was changed in Vault. Set vault_recovery_key_shares, or with
      an auto-unseal vault_recovery_auth, and run the playbook again.
  when: __vault_recovery_key_shares | length == 0
