---
- name: Find the file that contains all trusted roots
  ansible.builtin.import_tasks: find_bundle.yml

- name: Read this host's trust store to check whether it has the old root
  custodes.security_dr.safe_file_info:
    paths: ["{{ ca_rotation_bundle or __ca_rotation_system_store.system_bundle }}"]
    return_content: true
  register: __ca_rotation_initial_bundle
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
