---
# The source cluster is the cluster that the snapshot was taken from. If it is still running, the restored copy is a
# second cluster with the same ID, and the source cluster removes any restored node that contacts it. The target nodes send
# the queries, because they may be able to reach the source cluster even if the controller cannot.
- name: Query the source cluster from every node
  custodes.security_dr.vault_origin_info:
    urls: "{{ __vault_recovery_origin_urls }}"
    ca_certificates: "{{ __vault_recovery_ca | default(omit, true) }}"
  delegate_to: "{{ item }}"
  # Without `connection: ssh` and the variable below, the task would inherit the local connection and the Python interpreter of the play.
  connection: ssh
  vars:
    ansible_python_interpreter: "{{ hostvars[item].ansible_python_interpreter | default('auto') }}"
  loop: "{{ __vault_recovery_node_hosts }}"
  register: __vault_recovery_node_queries
  ignore_unreachable: true
  failed_when: false

- name: Query the source cluster from the controller if no node could run the query
  custodes.security_dr.vault_origin_info:
    urls: "{{ __vault_recovery_origin_urls }}"
    ca_certificates: "{{ __vault_recovery_ca | default(omit, true) }}"
  register: __vault_recovery_controller_query
  failed_when: false
  when: __vault_recovery_node_queries.results | default([]) | selectattr('responses', 'defined') | length == 0
