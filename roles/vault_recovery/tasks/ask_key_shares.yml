---
- name: Prompt for the key shares of the source cluster
  ansible.builtin.pause:
    prompt: >-
      Enter the key shares (unseal keys or recovery keys) of the cluster that the snapshot was taken from, on one line,
      separated by spaces. Press Enter only after the last key share
    echo: false
  no_log: true
  register: __vault_recovery_prompt
