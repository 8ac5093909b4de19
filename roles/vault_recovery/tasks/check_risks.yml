---
- name: Check the audit log destinations, plugins and seal key on every node
  custodes.security_dr.vault_recovery_node_check:
    snapshot: "{{ __vault_recovery_chosen_snapshot }}"
    service: "{{ hostvars[item].vault_recovery_service | default(vault_recovery_service) | default(omit, true) }}"
    port: "{{ hostvars[item].vault_api_addr | urlsplit('port') | default(443, true) }}"
    create_directories: "{{ vault_recovery_create_directories }}"
    directory_prefixes: "{{ vault_recovery_directory_prefixes }}"
  delegate_to: "{{ item }}"
  # Without `connection: ssh` and the variable below, the task would inherit the local connection and the Python interpreter of the play.
  connection: ssh
  become: true
  vars:
    ansible_python_interpreter: "{{ hostvars[item].ansible_python_interpreter | default('auto') }}"
  loop: "{{ __vault_recovery_node_hosts }}"
  ignore_unreachable: true
  register: __vault_recovery_node_checks
  # If a node cannot be checked, the next task reports that as a note.
  failed_when: false
  # ignore_errors is needed as well, because a missing sudo password fails the task despite failed_when.
  ignore_errors: true

- name: Check the audit log files in every pod
  custodes.security_dr.vault_pods_info:
    snapshot: "{{ __vault_recovery_chosen_snapshot }}"
  register: __vault_recovery_pod_checks
  when: __vault_recovery_statefulset | length > 0

- name: Compare the snapshot with the nodes, the key shares and the clocks
  custodes.security_dr.vault_recovery_risk_info:
    nodes: "{{ __vault_recovery_nodes }}"
    snapshot: "{{ __vault_recovery_chosen_snapshot }}"
    node_checks: "{{ __vault_recovery_pod_checks.node_checks | default(__vault_recovery_node_checks.results) | default([]) }}"
    key_shares: "{{ __vault_recovery_key_shares }}"
    accept: "{{ __vault_recovery_accepted_risks }}"
    restored: "{{ __vault_recovery_plan.action == 'verify' }}"
  register: __vault_recovery_risks

- name: Show the requirements and risks of this snapshot
  ansible.builtin.debug:
    msg: "{{ __vault_recovery_risks.notes }}"
  when: __vault_recovery_risks.notes | length > 0

- name: Fail if any detected risk has not been accepted
  ansible.builtin.fail:
    msg: "{{ __vault_recovery_risks.problem }}"
  when: __vault_recovery_risks.problem | length > 0
