---
# The play has localhost first. plugins/module_utils/recovery/replace/decide.py has the order of the steps.
- name: Replace a node
  vars:
    __vault_recovery_replaces_node: true
  block:
    - name: Begin the replacement
      custodes.security_dr.vault_recovery_step:
        through: 7
        options: "{{ __vault_recovery_options }}"
      run_once: true # noqa: run-once[task]
      register: vault_recovery_result

    - name: Perform the steps
      ansible.builtin.include_tasks: again.yml
  always:
    - name: Unlock the nodes
      ansible.builtin.import_tasks: unlock.yml
