---
# Only the playbook runs the steps in the right order and on the right hosts. Without this task, the role alone would
# succeed and do nothing.
- name: Fail if the role is called directly
  ansible.builtin.fail:
    msg: >-
      Cannot run the role custodes.security_dr.vault_recovery alone: it works only through this collection's playbooks. Nothing was done. Run
      ansible-playbook custodes.security_dr.recover_vault, which is playbooks/recover_vault.yml.
