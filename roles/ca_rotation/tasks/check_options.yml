---
# These checks need no root, so they run before Vault creates one.
- name: Create the directory for the roots
  custodes.security_dr.safe_directory:
    path: "{{ __ca_rotation_directory }}"
    mode: "0700"
  check_mode: false

# The copy module follows links in this directory. The current directory is exempt, because its writers already control ansible.cfg.
- name: Check whether another user can change the directory for the roots
  custodes.security_dr.safe_file_info:
    paths: ["{{ __ca_rotation_directory }}/new.pem"]
  register: __ca_rotation_directory_check
  when: __ca_rotation_directory | normpath | dirname != '.' | custodes.security_dr.controller_path

- name: Fail if another user can change the directory for the roots
  ansible.builtin.fail:
    msg: >-
      Cannot use {{ __ca_rotation_directory }}: another user can write to it or to one of its parent directories. No host was changed.
      Set ca_rotation_directory to a path that only you can write to.
  when: __ca_rotation_directory_check is not skipped and __ca_rotation_directory_check.exposed

- name: Fail if a probe has no CA
  ansible.builtin.fail:
    msg: >-
      An entry of ca_rotation_probes has no role. No host was changed. Add the Vault role, or set url, provisioner and provisioner_password in
      ca_rotation_step_ca.
  when:
    - ca_rotation_probes | rejectattr('role', 'defined') | length > 0
    - "['url', 'provisioner', 'provisioner_password'] is not subset(ca_rotation_step_ca.keys())"

- name: Select the hosts
  ansible.builtin.import_tasks: group_hosts.yml

- name: Fail if ca_rotation_hosts matches no host
  ansible.builtin.assert:
    that: __ca_rotation_clients | length > 0 or (ca_rotation_hosts == 'none' and ca_rotation_configmaps | length > 0)
    fail_msg: >-
      No host in the inventory matches ca_rotation_hosts ({{ ca_rotation_hosts }}). No host was changed. Correct the pattern. If only pods trust the root,
      set ca_rotation_hosts to none and set ca_rotation_configmaps.
    quiet: true

- name: Fail if a task file does not exist
  ansible.builtin.fail:
    msg: "Cannot find the task files {{ __ca_rotation_missing_files | join(', ') }} on the controller. Nothing was changed. Correct the paths."
  vars:
    __ca_rotation_missing_files: "{{ __ca_rotation_task_files | custodes.security_dr._operator_path('tasks') | select('abs') | reject('file') | list }}"
  when: __ca_rotation_missing_files | length > 0
