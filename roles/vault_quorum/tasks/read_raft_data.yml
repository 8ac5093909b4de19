---
# The facts below would show the credentials with -v.
- name: Fail if the address of the node contains credentials
  ansible.builtin.fail:
    msg: "Cannot recover the quorum: vault_api_addr contains credentials. Nothing was changed. Use https://HOST:PORT."
  when: "'@' in vault_api_addr | default('')"

- name: Read the Raft configuration from Vault's data directory
  custodes.security_dr.vault_raft_peers_info:
    path: "{{ vault_quorum_data_path }}"
    # A node may be running even if the controller cannot reach it, so the other hosts try to connect too.
    urls: "{{ groups['vault'] | map('extract', hostvars) | map(attribute='vault_api_addr') | list }}"
  become: true
  register: __vault_quorum_data
  # The preflight check handles errors from this task.
  failed_when: false

- name: Collect this node's facts for the preflight check
  ansible.builtin.set_fact:
    __vault_quorum_node:
      name: "{{ inventory_hostname }}"
      url: "{{ vault_api_addr }}"
      node_id: "{{ vault_quorum_node_id }}"
      data: "{{ __vault_quorum_data }}"
