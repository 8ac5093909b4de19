---
# The running process keeps using the old binary until the role restarts the nodes, one at a time.
- name: Install the Vault package
  ansible.builtin.package:
    name: "{{ vault_server_package }}"
    state: present
