---
- name: Stop a node
  hosts: vault[2]
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Stop Vault on the third node
      ansible.builtin.raw: systemctl stop vault
      changed_when: true
