---
# With no_log, Ansible drops the message of ssh, even from the registered result.
- name: Log in without no_log
  ansible.builtin.ping:
  register: __vault_protect_login
  ignore_unreachable: true
  ignore_errors: true
