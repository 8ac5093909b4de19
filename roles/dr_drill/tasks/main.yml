---
# The playbook runs the role's steps in the correct order. If this task did not fail, running the role directly would succeed and do nothing.
- name: Fail if the role is called directly
  ansible.builtin.fail:
    msg: >-
      Cannot run the role custodes.security_dr.dr_drill alone: it works only through this collection's playbooks. Nothing was changed. Run
      ansible-playbook custodes.security_dr.dr_drill (playbooks/dr_drill.yml).
