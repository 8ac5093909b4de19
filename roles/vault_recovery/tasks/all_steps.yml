---
# The play has localhost first. The procedure's decide.py in plugins/module_utils/vault/recovery has the order of the steps.
- name: Run a procedure to its end
  block:
    - name: Check the settings
      custodes.security_dr._call:
        on_controller: recovery.step.advance
        through: 7
      run_once: true # noqa: run-once[task]
      register: vault_recovery_result

    - name: Perform the steps
      ansible.builtin.import_tasks: again.yml
  always:
    - name: Unlock the nodes
      ansible.builtin.import_tasks: unlock.yml
