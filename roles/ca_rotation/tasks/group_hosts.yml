---
- name: Group the hosts that must trust the roots
  ansible.builtin.add_host:
    name: "{{ item }}"
    groups: ca_rotation_clients
  loop: "{{ query('ansible.builtin.inventory_hostnames', ca_rotation_hosts) if ca_rotation_hosts != 'none' else [] }}"
  changed_when: false
