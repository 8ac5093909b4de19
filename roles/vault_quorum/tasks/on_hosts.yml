---
- name: "On the hosts: {{ vault_quorum_result.request.title | default('skipped') }}"
  custodes.security_dr._call:
    on_controller: recovery.requests.perform
    name: "{{ item.name }}"
    options: "{{ item.options }}"
    host: "{{ __vault_quorum_host }}"
  delegate_to: "{{ item.host }}"
  # Without this keyword, the task would inherit the connection of a play on the controller.
  connection: ssh
  become: true
  # There is no request if the step before was skipped, as in rebuild_vault with --check.
  loop: "{{ vault_quorum_result.request.operations | default([]) }}"
  loop_control:
    label: "{{ item.name }}"
  register: __vault_quorum_answers
