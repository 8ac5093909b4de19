---
# The last play of a playbook that changes something, unless its own result has these warnings.
# It is private to the collection, and can change in any release.

- name: Finish
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Repeat the warnings about the variables
      ansible.builtin.debug:
        msg: "{{ __custodes_start.notices }}"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      when: __custodes_start.notices | default([]) | length > 0
      tags: always
