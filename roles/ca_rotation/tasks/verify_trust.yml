---
- name: Read this host's trust store
  custodes.security_dr.safe_file_info:
    paths: ["{{ ca_rotation_bundle or __ca_rotation_system_store.system_bundle }}"]
    return_content: true
  register: __ca_rotation_current_bundle

- name: Fail if this host's trust store does not exist
  ansible.builtin.fail:
    msg: >-
      Cannot verify the roots of this host: {{ ca_rotation_bundle or __ca_rotation_system_store.system_bundle }} does not exist.
      Set ca_rotation_bundle to the file that contains all trusted roots.
  when: __ca_rotation_current_bundle.files | length == 0

- name: Copy this host's trust store to the controller
  ansible.builtin.copy:
    content: "{{ __ca_rotation_current_bundle.files[0].content | b64decode }}"
    dest: "{{ __ca_rotation_directory }}/{{ inventory_hostname }}.bundle.pem"
    mode: "0600"
  delegate_to: localhost
  become: false
  diff: false
  register: __ca_rotation_fetched_bundle
  # The copy does not change the host.
  changed_when: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"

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
