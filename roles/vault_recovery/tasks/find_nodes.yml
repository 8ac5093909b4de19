---
- name: Read the address and the unit of each server
  custodes.security_dr.vault_protection_host_info:
    service: "{{ hostvars[item].vault_recovery_service | default(omit, true) }}"
  delegate_to: "{{ item }}"
  # Without this keyword and the interpreter, the task would inherit those of a play on the controller.
  connection: ssh
  become: true
  vars:
    ansible_python_interpreter: "{{ hostvars[item].ansible_python_interpreter | default('auto') }}"
  loop: "{{ vault_recovery_result.hosts_to_ask }}"
  register: __vault_recovery_servers
  # The next task reports a failure.
  ignore_errors: true
  ignore_unreachable: true

- name: Step 1 - Find the nodes, and choose the snapshot
  custodes.security_dr.vault_recovery_step:
    through: 1
    options: "{{ __vault_recovery_options }}"
    answers: "{{ __vault_recovery_servers.results }}"
  register: vault_recovery_result
