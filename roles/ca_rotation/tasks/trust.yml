---
- name: Find the file that contains all trusted roots
  ansible.builtin.import_tasks: find_bundle.yml

- name: Fetch this host's trust store to check whether it has the old root
  ansible.builtin.fetch:
    src: "{{ ca_rotation_bundle or __ca_rotation_system_store.system_bundle }}"
    dest: "{{ __ca_rotation_directory }}/{{ inventory_hostname }}.bundle.pem"
    flat: true
    fail_on_missing: false
  register: __ca_rotation_initial_bundle
  # Fetching a file does not change the host.
  changed_when: false
  check_mode: false
  when: __ca_rotation_skip_old

- name: Add the roots to this host's trust store
  ansible.builtin.include_role:
    name: "{{ ca_rotation_trust_role }}"
  vars:
    trust_store_roots: "{{ __ca_rotation_other_roots + __ca_rotation_desired_roots | rejectattr('name', 'in', __ca_rotation_excluded_names) | list }}"
  # When the old root is being removed, hosts that have the new root need no changes. Only hosts that were added
  # during the rotation need this step. If an interrupted run removed the old root from only some trust stores, the last
  # steps of the playbook remove it from the others.
  when: not (__ca_rotation_retiring and __ca_rotation_has_new)
