---
- name: Prompt for the key shares
  ansible.builtin.pause:
    prompt: Enter the key shares of this cluster on one line, separated by spaces. Press Enter only after the last key share
    echo: false
  no_log: true
  register: __vault_quorum_prompt
