---
# The hosts work simultaneously, and each performs its own operations in their order.
- name: "On the hosts: {{ vault_recovery_result.request.title | default('skipped', true) }}"
  custodes.security_dr._call:
    on_controller: recovery.requests.perform
    name: "{{ item.name }}"
    options: "{{ item.options }}"
    host: "{{ __vault_recovery_host | combine(item.settings) }}"
  delegate_to: "{{ item.host }}"
  # Without this keyword, the task would inherit the connection of a play on the controller.
  connection: ssh
  become: true
  # An operation returns its problem. Only an invalid variable fails the task, and that host then has no answer.
  any_errors_fatal: true
  loop: "{{ __vault_recovery_operations }}"
  loop_control:
    label: "{{ item.name }}"
  register: __vault_recovery_performed
  # One worker is enough to skip the task.
  run_once: "{{ vault_recovery_result.request.operations | default([]) | length == 0 }}" # noqa: run-once[task]
