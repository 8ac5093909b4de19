---
# The DR cluster must not reach the addresses in dr_drill_vault_unreachable or the production Vault cluster.
# The nodes of a restored copy contact the leader recorded in the snapshot, and
# leave the cluster if that leader does not know them.
- name: Check whether the DR cluster can reach production
  ansible.builtin.wait_for:
    host: "{{ item.1.address }}"
    port: "{{ item.1.port }}"
    timeout: 2
    connect_timeout: 2
  delegate_to: "{{ item.0 }}"
  loop: "{{ dr_drill_vault_hosts | product((dr_drill_vault_unreachable + __dr_drill_vault_production) | custodes.security_dr.resolved) | list }}"
  loop_control:
    label: "{{ item.0 }} to {{ item.1.address }}:{{ item.1.port }}"
  register: __dr_drill_isolation_check
  check_mode: false
  ignore_unreachable: true
  # A failed connection is the desired result.
  failed_when: false

- name: Fail if the isolation of a host could not be checked
  ansible.builtin.fail:
    msg: >-
      Cannot check whether the DR cluster is isolated: the check did not run on {{ __dr_drill_unchecked | map('first') | unique | join(', ') }}.
      Nothing was restored. Make sure that Ansible can connect to these hosts.
  vars:
    __dr_drill_unchecked: "{{ __dr_drill_isolation_check.results | rejectattr('elapsed', 'defined') | map(attribute='item') | list }}"
  when: __dr_drill_unchecked | length > 0

- name: Fail if the DR cluster is not isolated
  ansible.builtin.fail:
    msg: >-
      The DR cluster is not isolated: {{ __dr_drill_open_routes | join(', ') }}. A restored copy of Vault would revoke production leases that are in
      use, and its nodes would leave their cluster if they reached the production Vault. Nothing was restored. Block these connections in
      the network.
  vars:
    __dr_drill_connections: "{{ __dr_drill_isolation_check.results | selectattr('state', 'defined') | map(attribute='item') | list }}"
    __dr_drill_open_routes: >-
      {{ __dr_drill_connections | map('first') | zip(__dr_drill_connections | map('last') | map(attribute='host')) | map('join', ' reaches ') }}
  when: __dr_drill_connections | length > 0

# If vault_recovery_nodes were passed with -e, it would override the value that the blocks below set.
- name: Check that vault_recovery_nodes is the DR cluster
  ansible.builtin.assert:
    that: vault_recovery_nodes | custodes.security_dr.spelled_as(__dr_drill_vault_nodes) | sort == __dr_drill_vault_nodes | sort
    fail_msg: >-
      vault_recovery_nodes differs from the DR cluster, which is {{ __dr_drill_vault_nodes | join(', ') }}. Nothing was
      restored. Remove vault_recovery_nodes from the command line and from the files that you pass with -e.
    quiet: true
  vars:
    vault_recovery_nodes: "{{ __dr_drill_vault_nodes }}"

- name: Check the restore prerequisites (rehearsal only)
  when: __dr_drill_rehearsal
  check_mode: true
  vars:
    vault_recovery_nodes: "{{ __dr_drill_vault_nodes }}"
    vault_recovery_directory: "{{ __dr_drill_directory }}"
    __vault_recovery_hosts: "{{ dr_drill_vault_hosts }}"
    __vault_recovery_is_drill: true
  block:
    - name: Check that there is a snapshot
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: choose_snapshot
        rolespec_validate: false

    - name: Check that the DR nodes respond and are empty
      custodes.security_dr.vault_health_info:
        url: "{{ item }}"
        token: no-token  # This placeholder keeps the operator's own token away from the DR nodes.
      loop: "{{ __dr_drill_vault_nodes }}"
      register: __dr_drill_health
      failed_when: __dr_drill_health.msg is defined or __dr_drill_health.initialized

    - name: Check the DR cluster's version, seal and authentication
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: plan
        rolespec_validate: false

    - name: Check the DR cluster's audit log destinations, plugins and keys
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: check_risks
        rolespec_validate: false

- name: Check whether a killed drill left restored data behind
  ansible.builtin.stat:
    path: "{{ __dr_drill_state_file }}"
  register: __dr_drill_state_file_stat

- name: Fail if the killed drill used another DR cluster
  ansible.builtin.fail:
    msg: >-
      A killed drill left production secrets on {{ __dr_drill_saved_state.hosts }}, and the DR cluster is now {{ dr_drill_vault_hosts | join(' ') }}.
      Nothing was restored or deleted. Run 'vault status' on the hosts that the killed drill used. If the cluster ID is
      {{ __dr_drill_saved_state.cluster_id or 'the ID of the production cluster' }}, the host has a copy of the production data.
      Delete that copy. When no host has a copy, remove the file {{ __dr_drill_state_file }}.
  when: __dr_drill_state_file_stat.stat.exists and __dr_drill_saved_state.hosts | split | symmetric_difference(dr_drill_vault_hosts) | length > 0

- name: Restore the newest snapshot
  vars:
    vault_recovery_nodes: "{{ __dr_drill_vault_nodes }}"
    vault_recovery_directory: "{{ __dr_drill_directory }}/recovery-{{ __dr_drill_start_result.drill.id }}"
    vault_recovery_rto: "{{ dr_drill_vault_objective }}"
    vault_recovery_confirm: ""
    # The source cluster (production) is still running. That is safe, because the tasks above have checked that the DR cluster cannot reach it.
    vault_recovery_origin_isolated: true
    # The copy is deleted after the drill, so it does not have to tolerate the loss of a node.
    vault_recovery_redundancy_timeout: 1
    __vault_recovery_hosts: "{{ dr_drill_vault_hosts }}"
    # The drill deletes the restored data when it finishes. No later run resumes this recovery, so the nodes do not stay locked.
    __vault_recovery_keeps_lock: false
    __vault_recovery_is_drill: true
    # Each drill uses a new recovery directory. All drills share one lock ID, so a killed drill's lock does not block the next drill.
    __vault_recovery_lock_id: "{{ lookup('ansible.builtin.password', __dr_drill_directory ~ '/lock-id', length=8, chars=['digits']) }}"
    __vault_recovery_lock_hosts: "{{ dr_drill_vault_hosts }}"
  when: not __dr_drill_rehearsal
  block:
    - name: Take the recovery lock on the controller
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: begin

    - name: Lock the DR cluster
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: lock

    - name: Fail if another controller is using the DR cluster
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: check_locks

    - name: Delete the data left by a killed drill
      ansible.builtin.include_tasks: cleanup_vault.yml
      when: __dr_drill_state_file_stat.stat.exists

    - name: Fail if the killed drill's data was not deleted
      ansible.builtin.fail:
        msg: "{{ __dr_drill_cleanup_failure.result.failure_reason }}"
      when: __dr_drill_cleanup_failure.result is defined

    - name: Choose the snapshot
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: choose_snapshot

    - name: Check the DR cluster and plan the restore
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: preflight

    - name: Fail if the DR cluster is not empty
      ansible.builtin.fail:
        msg: >-
          The DR cluster is not empty: {{ __vault_recovery_plan.steps | join(' ') }} Nothing was restored. A drill needs nodes without data, and
          leaves them empty. Find out which cluster the data on these nodes belongs to.
      when: __vault_recovery_plan.action != 'initialize'

    - name: Record that the DR cluster holds drill data, so that the next drill can delete it
      ansible.builtin.copy:
        content: "{{ __dr_drill_initial_state | to_json }}\n"
        dest: "{{ __dr_drill_state_file }}"
        mode: "0600"
      register: __dr_drill_state_file_written

    - name: Initialize a temporary cluster
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: initialize

    # The cleanup deletes the data of nodes that report the saved cluster ID, which is also the ID of the production cluster. The ID is therefore
    # saved only after the initialization. A node that reports this ID earlier has joined the production cluster, and must keep its data.
    - name: Add the cluster ID of the snapshot to the state file
      ansible.builtin.copy:
        content: "{{ __dr_drill_initial_state | combine({'cluster_id': (__dr_drill_snapshot.manifest or {}).cluster_id | default('', true)}) | to_json }}\n"
        dest: "{{ __dr_drill_state_file }}"
        mode: "0600"

    - name: Restore the snapshot
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: restore

    - name: Restart Vault on all nodes if the restore requires it
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: restart

    - name: Unseal the DR cluster
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: unseal

    # The ID in the manifest may be missing or false. The cleanup would then keep the copy of the production data.
    - name: Read the cluster ID of the restored copy
      custodes.security_dr.vault_health_info:
        url: "{{ __dr_drill_vault_nodes | first }}"
        token: no-token  # This placeholder keeps the operator's own token away from the DR nodes.
      register: __dr_drill_restored_health
      failed_when: false

    - name: Correct the cluster ID in the state file
      ansible.builtin.copy:
        content: "{{ __dr_drill_initial_state | combine({'cluster_id': __dr_drill_restored_health.cluster_id}) | to_json }}\n"
        dest: "{{ __dr_drill_state_file }}"
        mode: "0600"
      when: __dr_drill_restored_health.cluster_id | default('', true) not in ['', __dr_drill_saved_state.cluster_id]

    - name: Read the canaries on every node
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: verify

    - name: Write the recovery record
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: finish

  rescue:
    - name: Record the failed recovery
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: fail

  always:
    - name: Revoke the root tokens that the recovery generated
      ansible.builtin.include_role:
        name: custodes.security_dr.vault_recovery
        tasks_from: revoke

    # The search also finds snapshots that killed drills left behind.
    - name: Find the snapshots on the controller
      ansible.builtin.find:
        paths: "{{ __dr_drill_directory }}"
        patterns: "*.snap"
        recurse: true
      register: __dr_drill_snapshot_search
      failed_when: false

    - name: Delete the snapshots on the controller
      ansible.builtin.file:
        path: "{{ item }}"
        state: absent
      loop: "{{ [__dr_drill_snapshot_paths, (__vault_recovery_fetched | default({})).path | default('')] | flatten | select | unique }}"
      loop_control:
        label: "{{ item | basename }}"
      vars:
        __dr_drill_snapshot_paths: >-
          {{ __dr_drill_snapshot_search.files | default([]) | map(attribute='path') | select('match', __dr_drill_recovery_prefix) | list }}
        __dr_drill_recovery_prefix: "{{ (__dr_drill_directory ~ '/recovery-') | regex_escape }}"
      failed_when: false

- name: Record the result of the Vault drill
  custodes.security_dr.drill_part:
    result: "{{ 'vault' | custodes.security_dr.drill_result(record=__vault_recovery_record.record, file=__dr_drill_file, attempts=__dr_drill_attempts) }}"
  vars:
    __dr_drill_file: "{{ __vault_recovery_record.record_files | first }}"
    __dr_drill_attempts: "{{ __dr_drill_isolation_check.results | length }}"
  when: not __dr_drill_rehearsal
