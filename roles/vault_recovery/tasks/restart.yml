---
# There are four reasons to restart Vault after a restore:
# - A standby that is a Raft peer during the restore can miss the restored keys, because of a race condition in Vault.
# - A node that is not part of this recovery joins later. Nodes that still have the temporary cluster's Raft keys in
#   memory reject that node with `tls: unrecognized name`.
# - Standbys of OpenBao 2.5 and newer serve reads, and use the mounts from before the restore until they restart.
# - Without cluster_name in the configuration, the first node reports the name of the temporary cluster until it restarts.
# All nodes restart simultaneously, because a node that restarts alone loses its Raft connection if the cluster is less than a day old.
- name: Check that every node has the restored keys and a leader
  custodes.security_dr.vault_cluster_info:
    nodes: "{{ __vault_recovery_nodes }}"
    wait_for: serving
    wait_timeout: "{{ vault_recovery_wait_timeout }}"
  register: __vault_recovery_key_check
  failed_when: __vault_recovery_key_check.error_type | default('') not in ['', 'VaultMissedRestoreError']
  # Skip this check for a Shamir seal: no node can miss the restored keys, and the nodes are still sealed. For other seals, the
  # check runs only when needed, because it takes half a second.
  when:
    - __vault_recovery_plan.seal_type | default('shamir') != 'shamir'
    - __vault_recovery_plan.action == 'verify' or __vault_recovery_read_failed | default(false)

- name: Fail if a node missed the restored keys and needs a manual restart
  ansible.builtin.fail:
    msg: >-
      The recovery is not complete: the snapshot is restored, but a node missed the restored keys because of a race
      condition in Vault. The playbook cannot restart nodes that are not in the inventory. Stop Vault on all nodes, then
      start it on all nodes. Do not delete their data. Details:
      {{ __vault_recovery_key_check.msg | default(__vault_recovery_restored.nodes_problem) }}
  when:
    - __vault_recovery_missed_keys
    - not __vault_recovery_can_restart

- name: Restart Vault on every node if the restore requires it
  when:
    - __vault_recovery_restart_reason | length > 0
    - __vault_recovery_can_restart
  # Use SSH instead of the play's local connection. If a node sets ansible_connection, that variable takes precedence.
  connection: ssh
  become: true
  # A wrong name must not fail the recovery. The next steps fail if a node does not return.
  ignore_unreachable: "{{ __vault_recovery_restart_reason == __vault_recovery_name_reason }}"
  block:
    - name: Stop Vault on every node
      custodes.security_dr.hidden_command:
        command: "{{ hostvars[item].vault_recovery_stop_command | default(vault_recovery_stop_command) }}"
      delegate_to: "{{ item }}"
      loop: "{{ __vault_recovery_node_hosts }}"
      changed_when: true
      register: __vault_recovery_stopped
      ignore_errors: "{{ __vault_recovery_restart_reason == __vault_recovery_name_reason }}"

    - name: Start Vault on every node
      custodes.security_dr.hidden_command:
        command: "{{ hostvars[item].vault_recovery_start_command | default(vault_recovery_start_command) }}"
      delegate_to: "{{ item }}"
      loop: "{{ __vault_recovery_node_hosts }}"
      changed_when: true
      register: __vault_recovery_started
      ignore_errors: "{{ __vault_recovery_restart_reason == __vault_recovery_name_reason }}"

    - name: Restart the pods one at a time
      custodes.security_dr.vault_pods_restart:
        nodes: "{{ __vault_recovery_nodes }}"
        wait_for: "{{ 'reachable' if __vault_recovery_plan.seal_type == 'shamir' else 'unsealed' }}"
      connection: local
      become: false
      # These defaults replace the login of vault_recovery_auth.
      module_defaults:
        group/custodes.security_dr.vault: "{{ __vault_recovery_connection }}"
      when: __vault_recovery_statefulset | length > 0

    - name: Record the restart
      custodes.security_dr.vault_recovery_record:
        state: step
        step: "Restart every node: {{ __vault_recovery_restart_reason }}"
        directory: "{{ __vault_recovery_directory }}"
      register: __vault_recovery_restart
      when: __vault_recovery_stopped is not failed and __vault_recovery_stopped is not unreachable

- name: Wait until the restarted nodes can be unsealed
  custodes.security_dr.vault_cluster_info:
    nodes: "{{ __vault_recovery_nodes }}"
    wait_for: reachable
    wait_timeout: "{{ vault_recovery_wait_timeout }}"
  when: __vault_recovery_plan.seal_type | default('') == 'shamir' and __vault_recovery_keeps_temporary_name and __vault_recovery_can_restart

# After a running cluster is restored to an older snapshot, a stale node may have the same mounts as the leader.
# A comparison of the mounts would therefore not detect the stale node.
- name: Fail if the nodes of a replaced cluster need a manual restart
  ansible.builtin.fail:
    msg: >-
      The recovery is not complete: the snapshot is restored, but standby nodes may serve cached data, and the playbook cannot
      restart nodes that are not in the inventory. Stop Vault on all nodes, then start it on all nodes. Do not delete their data.
  when:
    - __vault_recovery_plan.action == 'replace' and __vault_recovery_plan.standby_reads
    - not __vault_recovery_can_restart
