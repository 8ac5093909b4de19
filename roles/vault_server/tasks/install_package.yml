---
- name: Check whether the package needs a KMS plugin
  ansible.builtin.include_tasks: check_plugin.yml
  vars:
    __vault_server_version_text: "{{ vault_server_package }}"
  when: __vault_server_lacks_plugin

# The running process keeps using the old binary until the role restarts the nodes, one at a time.
- name: Install the Vault package
  ansible.builtin.package:
    name: "{{ vault_server_package }}"
    state: present
