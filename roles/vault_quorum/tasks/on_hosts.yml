---
- name: "On the hosts: {{ vault_quorum_result.request.title | default('skipped') }}"
  custodes.security_dr._call:
    on_controller: recovery.requests.perform
    name: "{{ item.name }}"
    options: "{{ item.options }}"
    host: "{{ __vault_quorum_host }}"
  delegate_to: "{{ item.host }}"
  # Without this keyword and the interpreter, the task would inherit those of a play on the controller.
  connection: ssh
  become: true
  vars:
    ansible_python_interpreter: "{{ hostvars[item.host].ansible_python_interpreter | default('auto') }}"
  # There is no request if the step before was skipped, as in rebuild_vault with --check.
  loop: "{{ vault_quorum_result.request.operations | default([]) }}"
  loop_control:
    label: "{{ item.name }}"
  register: __vault_quorum_answers
