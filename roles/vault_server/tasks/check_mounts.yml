---
# With __vault_server_next_version, this runs before the change. Without it, this tests the running version.
- name: Check that no mount loses its plugin
  custodes.security_dr._call:
    on_host: vault.node.api_tasks.check_mounts
    nodes: "{{ __vault_server_nodes }}"
    product: "{{ __vault_server_traits.title }}"
    version: "{{ __vault_server_next_version | default(omit) }}"
    earlier_versions: "{{ __vault_server_cluster.nodes | default([]) | map(attribute='version') | select | list }}"
    arguments: "{{ __vault_server_login }}"
  delegate_to: localhost
  become: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
