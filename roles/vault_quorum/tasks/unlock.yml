---
# If a failed run has changed a node, the list is empty: only a run with the same directory may continue.
- name: Unlock the nodes
  custodes.security_dr.vault_recovery_request:
    name: unlock
    options:
      id: "{{ vault_quorum_result.lock_id }}"
    host:
      lock_path: "{{ hostvars[item].vault_recovery_lock_path | default(__vault_quorum_lock_path) }}"
  delegate_to: "{{ item }}"
  connection: ssh
  become: true
  loop: "{{ vault_quorum_result.unlock | default([]) }}"

- name: Clean up the hosts
  ansible.builtin.import_tasks: ../../../playbooks/tasks/remove_code.yml
  connection: ssh
