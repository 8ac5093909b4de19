---
# The play has localhost first, and then both sites. plugins/module_utils/recovery/failover/decide.py has the order of the steps.
- name: Change the active site
  block:
    - name: Begin the change of the site
      custodes.security_dr.vault_recovery_step:
        through: 7
        options: "{{ __vault_recovery_options }}"
      run_once: true # noqa: run-once[task]
      register: vault_recovery_result

    - name: Perform the steps
      ansible.builtin.include_tasks: "{{ __vault_recovery_failover_file }}.yml"
      when: vault_recovery_result.again | default(false)

  always:
    - name: Unlock the hosts after a failure that has changed no node
      custodes.security_dr.vault_recovery_request:
        name: unlock
        options:
          id: "{{ vault_recovery_result.lock_id }}"
        host:
          lock_path: "{{ vault_recovery_lock_path }}"
      become: true
      when: inventory_hostname in vault_recovery_result.unlock | default([])
