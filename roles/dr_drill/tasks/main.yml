---
# The playbook runs the role's steps in the correct order. If this task did not fail, running the role directly would succeed and do nothing.
- name: Fail because this role needs a playbook
  ansible.builtin.fail:
    msg: >-
      Cannot run the role custodes.security_dr.dr_drill alone: it requires a playbook. Nothing was changed. Run
      ansible-playbook custodes.security_dr.dr_drill (playbooks/dr_drill.yml).
