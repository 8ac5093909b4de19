---
# Only the playbook knows the order of the steps and their hosts. Without this task, the role would succeed and do nothing.
- name: Fail if the role is called directly
  ansible.builtin.fail:
    msg: >-
      Cannot run the role custodes.security_dr.vault_quorum alone: it works only through this collection's playbooks. Nothing was done. Run
      ansible-playbook custodes.security_dr.recover_vault_quorum (playbooks/recover_vault_quorum.yml).
