---
- name: Lock the pods for this recovery and read their free space
  custodes.security_dr.vault_pods_lock:
    holder: "{{ __vault_recovery_holder }}"
    force_unlock: "{{ vault_recovery_force_unlock }}"
  register: __vault_recovery_pod_lock
  changed_when: __vault_recovery_pod_lock is changed and not ansible_check_mode
  when: __vault_recovery_statefulset | length > 0

- name: Lock the cluster so that no other controller can start a recovery
  block:
    - name: Check the locks on the nodes, and lock the snapshot store
      custodes.security_dr.vault_recovery_record:
        state: locked
        directory: "{{ __vault_recovery_directory }}"
        holder: "{{ __vault_recovery_holder }}"
        nodes: "{{ __vault_recovery_nodes }}"
        locks: "{{ __vault_recovery_locks }}"
        store: "{{ vault_recovery_store }}"
        force_unlock: "{{ vault_recovery_force_unlock }}"
      register: __vault_recovery_locked

  rescue:
    # If two recoveries start simultaneously, each may have locked some of the nodes. Those locks would block both recoveries.
    - name: Unlock the nodes that this recovery has locked
      ansible.builtin.import_tasks: unlock.yml
      when: not __vault_recovery_run.keeps_lock | default(false)

    - name: Fail because another controller is recovering this cluster
      ansible.builtin.fail:
        msg: "{{ __vault_recovery_locked.msg }}"
