---
# Makes `ansible-playbook recover-vault.yml` work in a clone, as it does in a recovery kit.
- name: Recover Vault
  ansible.builtin.import_playbook: playbooks/recover_vault.yml
