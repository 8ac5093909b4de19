---
- name: "On the hosts: {{ vault_recovery_result.request.title | default('skipped', true) }}"
  custodes.security_dr.vault_recovery_request:
    name: "{{ item.name }}"
    options: "{{ item.options }}"
    host: "{{ __vault_recovery_host | combine(item.settings | default({})) }}"
  delegate_to: "{{ item.host }}"
  # Without this keyword and the interpreter, the task would inherit those of a play on the controller.
  connection: ssh
  become: true
  vars:
    ansible_python_interpreter: "{{ hostvars[item.host].ansible_python_interpreter | default('auto') }}"
  # There is no request if the step before was skipped, as in rebuild_vault with --check.
  loop: "{{ vault_recovery_result.request.operations | default([]) }}"
  loop_control:
    label: "{{ item.name }}"
  register: __vault_recovery_answers
