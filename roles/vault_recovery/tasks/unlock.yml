---
# If a failed run has changed a node, the list is empty: only a run with the same directory may continue.
- name: Unlock the nodes
  custodes.security_dr._call:
    on_controller: recovery.requests.unlock
    lock_id: "{{ vault_recovery_result.lock_id }}"
    lock_path: "{{ hostvars[item].vault_recovery_lock_path | default(hostvars.localhost.vault_recovery_lock_path) | default(vault_recovery_lock_path) }}"
  delegate_to: "{{ item }}"
  connection: ssh
  become: true
  loop: "{{ vault_recovery_result.unlock | default([]) | select('in', __vault_recovery_own_hosts) | list }}"
