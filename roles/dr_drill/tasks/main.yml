---
# The playbook runs the steps in the correct order. Without this task, the role alone would succeed and do nothing.
- name: Fail because this role needs a playbook
  ansible.builtin.fail:
    msg: >-
      Cannot run the role custodes.security_dr.dr_drill alone: it requires a playbook. Nothing was changed. Run
      ansible-playbook custodes.security_dr.dr_drill (playbooks/dr_drill.yml).
