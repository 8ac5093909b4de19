---
# This file is an alias of recover_vault.yml for on-call engineers.
# The name of the main file has an underscore, because the name of a playbook in a collection cannot contain a hyphen.
- name: Recover Vault
  ansible.builtin.import_playbook: recover_vault.yml
