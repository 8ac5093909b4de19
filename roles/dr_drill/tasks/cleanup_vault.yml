---
# The restored data contains production secrets and must be deleted. These tasks also clean up after a drill that was killed,
# possibly long ago. Another cluster may have been initialized on these hosts since then, so the tasks delete data only from
# clusters that a drill created.
- name: Start Vault on the DR cluster, because a killed drill may have stopped Vault
  custodes.security_dr.hidden_command:
    command: "{{ hostvars[item].vault_recovery_start_command | default('systemctl start ' ~ hostvars[item].vault_product | default('vault')) }}"
  delegate_to: "{{ item }}"
  become: true
  loop: "{{ dr_drill_vault_hosts }}"
  changed_when: true
  failed_when: false
  ignore_unreachable: true

- name: Read the cluster ID of each DR node
  custodes.security_dr.vault_health_info:
    url: "{{ item }}"
    token: no-token  # This placeholder keeps the operator's own token away from the DR nodes.
  loop: "{{ __dr_drill_vault_nodes }}"
  register: __dr_drill_node_health
  # With auto-unseal, Vault reports the cluster ID only after the node is unsealed, so the task retries.
  until: __dr_drill_node_health.initialized | default(none) is false or __dr_drill_node_health.cluster_id | default('', true) | length > 0
  retries: 10
  delay: 1
  failed_when: false

# A node returns the autopilot state only for a valid token. One node cannot answer for the others, because it may be compromised.
- name: Check whether each DR node accepts the drill's temporary root token
  custodes.security_dr.vault_health_info:
    url: "{{ item }}"
    token: "{{ __dr_drill_temporary_token }}"
  loop: "{{ __dr_drill_other_nodes if __dr_drill_temporary_token | length > 0 else [] }}"
  vars:
    __dr_drill_temporary_token: "{{ (__dr_drill_init | default('{}', true) | from_json).root_token | default('', true) }}"
    __dr_drill_init: "{{ lookup('ansible.builtin.file', __dr_drill_directory ~ '/' ~ __dr_drill_saved_state.recovery ~ '/init.json', errors='ignore') }}"
  register: __dr_drill_temporary_cluster
  # Nodes that were just started have to elect a leader first.
  until: __dr_drill_temporary_cluster.autopilot | default(none) is not none
  retries: 10
  delay: 1
  no_log: true
  failed_when: false

- name: Delete the drill's data from the DR cluster
  when: __dr_drill_owns_data
  vars:
    __dr_drill_open_db_hosts: "{{ __dr_drill_raft_info.results | selectattr('in_use', 'defined') | selectattr('in_use') | map(attribute='item') | list }}"
  block:
    # If dr_drill_vault_data_path is wrong, the tasks below could delete the data of another Vault instance.
    - name: Check that Vault has its database open in dr_drill_vault_data_path
      custodes.security_dr.vault_raft_peers_info:
        path: "{{ hostvars[item].dr_drill_vault_data_path | default(dr_drill_vault_data_path) }}"
      delegate_to: "{{ item }}"
      become: true
      loop: "{{ dr_drill_vault_hosts }}"
      register: __dr_drill_raft_info
      failed_when: false
      ignore_unreachable: true

    - name: Stop Vault on the DR cluster
      custodes.security_dr.hidden_command:
        command: "{{ hostvars[item].vault_recovery_stop_command | default('systemctl stop ' ~ hostvars[item].vault_product | default('vault')) }}"
      delegate_to: "{{ item }}"
      become: true
      loop: "{{ __dr_drill_open_db_hosts }}"
      changed_when: true
      failed_when: false
      ignore_unreachable: true

    - name: Delete the restored data after Vault has closed it
      custodes.security_dr.vault_raft_data_absent:
        path: "{{ hostvars[item].dr_drill_vault_data_path | default(dr_drill_vault_data_path) }}"
      delegate_to: "{{ item }}"
      become: true
      loop: "{{ __dr_drill_open_db_hosts }}"
      register: __dr_drill_deleted
      failed_when: false
      ignore_unreachable: true

    - name: Start the empty DR cluster for the next drill
      custodes.security_dr.hidden_command:
        command: "{{ hostvars[item].vault_recovery_start_command | default('systemctl start ' ~ hostvars[item].vault_product | default('vault')) }}"
      delegate_to: "{{ item }}"
      become: true
      loop: "{{ __dr_drill_open_db_hosts }}"
      changed_when: true
      failed_when: false
      ignore_unreachable: true

    - name: Check that the DR cluster is empty
      custodes.security_dr.vault_health_info:
        url: "{{ item }}"
        token: no-token  # This placeholder keeps the operator's own token away from the DR nodes.
      loop: "{{ __dr_drill_vault_nodes }}"
      register: __dr_drill_final_health
      until: __dr_drill_final_health.initialized | default(none) is false
      retries: 20
      delay: 1
      failed_when: false

- name: Report the data that was not deleted
  custodes.security_dr.drill_part:
    result:
      failure_reason: "{{ __dr_drill_cleanup_message }}"
  register: __dr_drill_cleanup_failure
  vars:
    __dr_drill_cleanup_message: >-
      Data was not deleted from these nodes:
      {{ __dr_drill_uncleaned_nodes | map(attribute='item') | zip(__dr_drill_uncleaned_ids) | map('join', ' in cluster ') | join(', ') }}.
      Clusters that a drill has created here: {{ __dr_drill_drill_cluster_ids | join(', ') or 'not known' }}.
      {{ __dr_drill_reasons if __dr_drill_owns_data else 'Nothing was stopped or deleted.' }}
      Unseal any sealed node, and run 'vault status' on each node. If a node reports the ID of a cluster that a drill created, it has a copy of the
      production data. Delete that copy. Data on the other nodes does not belong to a drill.
      When no node has a copy, remove the file {{ __dr_drill_state_file }}.
    __dr_drill_uncleaned_ids: "{{ __dr_drill_uncleaned_nodes | map(attribute='cluster_id', default='') | map('default', 'not reported', true) | list }}"
    __dr_drill_closed_db_hosts: >-
      {{ __dr_drill_raft_info.results | default([]) | selectattr('in_use', 'defined') | rejectattr('in_use') | map(attribute='item') | list }}
    __dr_drill_reasons: >-
      {{ (__dr_drill_raft_info.results | default([]) + __dr_drill_deleted.results | default([]))
      | map(attribute='msg', default='') | select | unique | join(' ') }}
      {{ 'Vault has no database open in dr_drill_vault_data_path on ' ~ (__dr_drill_closed_db_hosts | join(', '))
      ~ '. Check that path, and that Vault is running.'
      if __dr_drill_closed_db_hosts | length > 0 else '' }}
  when: __dr_drill_uncleaned_nodes | length > 0

- name: Remove the DR cluster's state file
  ansible.builtin.file:
    path: "{{ __dr_drill_state_file }}"
    state: absent
  when: __dr_drill_uncleaned_nodes | length == 0
