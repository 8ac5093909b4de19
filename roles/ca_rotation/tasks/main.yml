---
# Only the playbooks run the steps in the right order and on the right hosts. Without this task, the role would succeed
# and do nothing.
- name: Fail if the role is called directly
  ansible.builtin.fail:
    msg: >-
      Cannot run the role custodes.security_dr.ca_rotation alone: it works only through this collection's playbooks. Nothing was changed. Run
      ansible-playbook custodes.security_dr.rotate_root_ca (playbooks/rotate_root_ca.yml) or
      custodes.security_dr.recover_ca.
