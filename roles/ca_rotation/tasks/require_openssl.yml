---
- name: Check that openssl runs
  ansible.builtin.command:
    argv: [openssl, version]
  register: __ca_rotation_openssl
  check_mode: false
  changed_when: false
  failed_when: false

- name: Fail if openssl does not run
  ansible.builtin.fail:
    msg: >-
      Cannot run openssl on {{ inventory_hostname }} to verify the roots: {{ __ca_rotation_openssl.stderr | default(__ca_rotation_openssl.msg, true) }}
      Nothing was changed. Check that openssl is installed and on PATH.
  when: __ca_rotation_openssl.rc | default(1) != 0
