---
# The last play of a playbook whose last task shows no report. It fails the run if a point is open.
# It is private to the collection, and can change in any release.

- name: Finish
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Report the open points and the notes
      custodes.security_dr._call:
        on_controller: terminal.remarks.end_job
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      tags: always
