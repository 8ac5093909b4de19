---
- name: Fetch this host's trust store
  ansible.builtin.fetch:
    src: "{{ ca_rotation_bundle or __ca_rotation_system_store.system_bundle }}"
    dest: "{{ __ca_rotation_directory }}/{{ inventory_hostname }}.bundle.pem"
    flat: true
  register: __ca_rotation_fetched_bundle
  # Fetching a file does not change the host.
  changed_when: false

- name: Verify that this host trusts every required root
  custodes.security_dr.tls_endpoint_info:
    files: "{{ [__ca_rotation_directory] | product(['new.pem'] if __ca_rotation_skip_old else __ca_rotation_required_files) | map('path_join') | list }}"
    ca_cert: "{{ __ca_rotation_fetched_bundle.dest }}"
    required: true
  delegate_to: localhost
  become: false
  register: __ca_rotation_trust_check
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
