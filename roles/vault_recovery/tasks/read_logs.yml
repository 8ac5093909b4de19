---
- name: Search the log of every node for the cause of the failure
  custodes.security_dr.vault_server_log_info:
    command: "{{ __vault_recovery_log_command | default(__vault_recovery_journalctl, true) }}"
  delegate_to: "{{ item }}"
  # Without `connection: ssh` and the variable below, the task would inherit the local connection and the Python interpreter of the play.
  connection: ssh
  become: true
  vars:
    ansible_python_interpreter: "{{ hostvars[item].ansible_python_interpreter | default('auto') }}"
    __vault_recovery_log_command: "{{ hostvars[item].vault_recovery_log_command | default(vault_recovery_log_command) }}"
    __vault_recovery_journalctl: >-
      journalctl --quiet --output=cat --lines=5000 --unit={{ hostvars[item].vault_recovery_service | default(vault_recovery_service) | quote }}
  loop: "{{ __vault_recovery_node_hosts }}"
  ignore_unreachable: true
  register: __vault_recovery_node_logs
  failed_when: false
  # ignore_errors is needed as well, because a missing sudo password fails the task despite failed_when.
  ignore_errors: true

- name: Search the logs from the controller if the nodes are not in the inventory
  custodes.security_dr.vault_server_log_info:
    command: "{{ vault_recovery_log_command | default(__vault_recovery_pod_commands[item] | default(omit), true) }}"
  loop: "{{ [] if __vault_recovery_node_hosts else ['the nodes'] if vault_recovery_log_command else __vault_recovery_pod_commands | list }}"
  vars:
    __vault_recovery_pod_commands: "{{ __vault_recovery_pods.log_commands | default({}) }}"
  register: __vault_recovery_controller_logs
  failed_when: false
