---
# This is an alias for on-call engineers. Collection playbook names must use underscores.
- name: Recover Vault
  ansible.builtin.import_playbook: recover_vault.yml
