---
- name: Check the variables
  custodes.security_dr._call:
    on_controller: protection.agent_steps.check
    role: vault_restore_test
  register: __vault_restore_test_check

# All agent commands share one executable, and therefore one virtual environment.
- name: Install the Python packages of the agent
  ansible.builtin.include_role:
    name: custodes.security_dr.vault_snapshot
    tasks_from: python
  vars:
    __vault_snapshot_needs: "{{ __vault_restore_test_check.packages }}"
  when: __vault_restore_test_check.packages.uses_pip

- name: Install or remove the restore test
  custodes.security_dr._call:
    on_controller: protection.agent_steps.install
    role: vault_restore_test

- name: Fail if a point is open
  custodes.security_dr._call:
    on_controller: terminal.remarks.end_role
