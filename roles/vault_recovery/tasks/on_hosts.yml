---
# The hosts work simultaneously, and each performs its own operations in their order.
- name: Perform the operations of the request
  # Without this keyword and the interpreter, the tasks would inherit those of a play on the controller.
  connection: ssh
  become: true
  # An operation returns its problem. Only an invalid variable fails a task, and that host then has no answer.
  any_errors_fatal: true
  vars:
    ansible_python_interpreter: "{{ hostvars[item.host].ansible_python_interpreter | default('auto_silent') }}"
  block:
    - name: "On the hosts: {{ vault_recovery_result.request.title | default('skipped', true) }}"
      custodes.security_dr.vault_recovery_request:
        name: "{{ item.name }}"
        options: "{{ item.options }}"
        host: "{{ __vault_recovery_host | combine(item.settings) }}"
      delegate_to: "{{ item.host }}"
      loop: "{{ __vault_recovery_operations | rejectattr('name', 'eq', 'start') | list }}"
      loop_control:
        label: "{{ item.name }}"
      register: __vault_recovery_performed

    # A node that starts while another one still runs loses its Raft connection.
    - name: Start the servers that the request names, after all its other operations
      custodes.security_dr.vault_recovery_request:
        name: start
        host: "{{ __vault_recovery_host | combine(item.settings) }}"
      delegate_to: "{{ item.host }}"
      loop: "{{ __vault_recovery_operations | selectattr('name', 'eq', 'start') | list }}"
      loop_control:
        label: start
      register: __vault_recovery_started
