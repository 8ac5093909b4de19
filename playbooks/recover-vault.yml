---
# This file is an alias of recover_vault.yml for on-call engineers. The main file has an underscore, because collection playbook names require it.
- name: Recover Vault
  ansible.builtin.import_playbook: recover_vault.yml
