---
- name: Step 1 - Read the Raft data of every node
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 1
  register: vault_quorum_result

- name: Read the Raft data
  ansible.builtin.import_tasks: on_hosts.yml
