---
- name: Unlock the nodes unless the next run has to resume this recovery
  when: __vault_recovery_locked | default({}) is failed or not __vault_recovery_keeps_lock
  block:
    # The name of the lock file is the ID of this recovery, so this command cannot remove the lock of another recovery.
    # A raw command is faster than the module.
    - name: Remove this recovery's lock from every node
      ansible.builtin.raw: "rm -f {{ (__vault_recovery_path ~ '/' ~ __vault_recovery_holder.id) | quote }} && rmdir {{ __vault_recovery_path | quote }}"
      delegate_to: "{{ item.item }}"
      # Use SSH instead of the play's local connection. If a node sets ansible_connection, that variable takes precedence.
      connection: ssh
      become: true
      loop: "{{ __vault_recovery_host_locks | selectattr('locked', 'defined') | selectattr('locked') | list + __vault_recovery_earlier_locks }}"
      loop_control:
        label: "{{ item.item }}"
      vars:
        __vault_recovery_path: "{{ item.path }}"
      changed_when: true
      ignore_unreachable: true
      failed_when: false

    - name: Remove this recovery's lock from the pods
      custodes.security_dr.vault_pods_lock:
        holder: "{{ __vault_recovery_holder }}"
        state: absent
      when: __vault_recovery_statefulset | length > 0 and not ansible_check_mode

    - name: Remove this recovery's lock from the snapshot store
      custodes.security_dr.vault_recovery_record:
        state: unlocked
        directory: "{{ __vault_recovery_directory }}"
        holder: "{{ __vault_recovery_holder }}"
        store: "{{ vault_recovery_store }}"
      when: __vault_recovery_locked.store | default(false)
