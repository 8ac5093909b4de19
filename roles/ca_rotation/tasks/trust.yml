---
- name: Find the file that contains all trusted roots
  ansible.builtin.import_tasks: find_bundle.yml

- name: Fail if this host's reissue tasks do not exist
  ansible.builtin.fail:
    msg: "Cannot find {{ __ca_rotation_task_file }} on the controller. No host was changed. Correct ca_rotation_reissue_tasks."
  vars:
    __ca_rotation_task_file: "{{ ca_rotation_reissue_tasks | custodes.security_dr._operator_path('tasks') }}"
  when: __ca_rotation_task_file is abs and __ca_rotation_task_file is not file

- name: Fail in check mode if --limit excludes a host
  ansible.builtin.fail:
    msg: >-
      The real run could not verify that these hosts trust {{ ca_rotation_new }}: {{ __ca_rotation_clients | difference(ansible_play_hosts_all) | join(', ') }}.
      Nothing was changed. Run the playbook without --limit.
  when: ansible_check_mode and __ca_rotation_clients is not subset(ansible_play_hosts_all)

- name: Read this host's trust store to check whether it has the old root
  custodes.security_dr.safe_file_info:
    paths: ["{{ ca_rotation_bundle or __ca_rotation_system_store.system_bundle }}"]
    return_content: true
  register: __ca_rotation_initial_bundle
  when: __ca_rotation_new_exists and (__ca_rotation_skip_old or __ca_rotation_recovering)

- name: Check the limits of the lost root
  ansible.builtin.include_tasks: check_lost_root.yml
  when: __ca_rotation_recovering

- name: Add the roots to this host's trust store
  ansible.builtin.include_role:
    name: "{{ ca_rotation_trust_role }}"
  vars:
    trust_store_roots: "{{ __ca_rotation_other_roots + __ca_rotation_desired_roots | rejectattr('name', 'in', __ca_rotation_excluded_names) | list }}"
  # When the old root is being removed, hosts that have the new root need no changes. Only hosts that were added
  # during the rotation need this step. If an interrupted run removed the old root from only some trust stores, the last
  # steps of the playbook remove it from the others.
  when: __ca_rotation_new_exists and not (__ca_rotation_retiring and __ca_rotation_has_new)
