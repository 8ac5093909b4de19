---
# If a failed run has changed a node, the list is empty: only a run with the same directory may continue.
- name: Unlock the nodes
  custodes.security_dr._call:
    on_controller: recovery.requests.unlock
    lock_id: "{{ vault_quorum_result.lock_id }}"
    lock_path: "{{ hostvars[item].vault_recovery_lock_path | default(__vault_quorum_lock_path) }}"
  delegate_to: "{{ item }}"
  connection: ssh
  become: true
  loop: "{{ vault_quorum_result.unlock | default([]) }}"
