---
- name: Check that the source cluster has not become reachable since the preflight
  ansible.builtin.include_tasks: recheck_origin.yml
  when:
    - __vault_recovery_origin_urls | length > 0 and not vault_recovery_origin_isolated | bool
    # If a cluster is restored from its own snapshot, it is the source cluster and is expected to respond.
    - __vault_recovery_origin_id not in ['', __vault_recovery_plan.cluster_id]

- name: Check that the nodes have the audit stanzas of the source cluster
  custodes.security_dr.vault_raft_restore:
    url: "{{ __vault_recovery_leader }}"
    token: "{{ __vault_recovery_restore_token }}"
    path: "{{ __vault_recovery_chosen_snapshot.path }}"
    nodes: "{{ __vault_recovery_restore_nodes }}"
  check_mode: true
  changed_when: false
  when:
    - __vault_recovery_plan.product == 'OpenBao' and not vault_recovery_allow_audit_removal | bool
    - "'audit' in __vault_recovery_chosen_snapshot.key_counts"

- name: Create a marker that only a successful restore removes
  custodes.security_dr.vault_recovery_marker:
    state: created
    directory: "{{ __vault_recovery_directory }}"
    nodes: "{{ __vault_recovery_restore_nodes }}"
    token: "{{ __vault_recovery_restore_token }}"

# This journal entry is written before the restore starts, because a later run must know that the restore may have
# happened.
- name: Record the start of the restore
  custodes.security_dr.vault_recovery_record:
    state: step
    step: Begin the restore
    directory: "{{ __vault_recovery_directory }}"
    facts:
      restore: begun
      replaced_cluster_id: "{{ __vault_recovery_plan.cluster_id | default(none) }}"
      restored_cluster_id: null
      restore_keeps_keys: >-
        {{ __vault_recovery_safety_snapshot.key_generation is defined
        and __vault_recovery_safety_snapshot.key_generation == __vault_recovery_chosen_snapshot.passport.key_generation }}
      snapshot: "{{ __vault_recovery_chosen_snapshot }}"

# If skipped tasks are hidden, Ansible prints the name of a task only when the task ends.
# Without this message, the operator would see no output during the restore.
- name: Announce the restore
  ansible.builtin.debug:
    msg: Restoring the snapshot. After the upload, the playbook waits up to 5 minutes for the leader to load it. Do not interrupt the playbook.

- name: Wait for the Raft peers and restore the snapshot on the leader
  custodes.security_dr.vault_raft_restore:
    url: "{{ __vault_recovery_leader }}"
    token: "{{ __vault_recovery_restore_token }}"
    path: "{{ __vault_recovery_chosen_snapshot.path }}"
    # The file may have been replaced since the plan.
    sha256: "{{ __vault_recovery_chosen_snapshot.sha256 }}"
    # If force is false, the server first checks that its seal key decrypts the snapshot.
    force: "{{ __vault_recovery_plan.seal_type not in ['static', 'transit'] }}"
    allow_audit_removal: "{{ vault_recovery_allow_audit_removal }}"
    lock: "{{ __vault_recovery_run.lock | default(omit) }}"
    # While the playbook waited for key shares, nodes may have joined another cluster. The module therefore checks the cluster ID.
    cluster_id: "{{ __vault_recovery_plan.cluster_id if __vault_recovery_plan.action == 'replace' else __vault_recovery_temporary_id }}"
    nodes: "{{ __vault_recovery_restore_nodes }}"
    nodes_timeout: "{{ vault_recovery_wait_timeout }}"
  register: __vault_recovery_restored

- name: Record the restore
  custodes.security_dr.vault_recovery_record:
    state: step
    step: Restore the snapshot
    directory: "{{ __vault_recovery_directory }}"
    facts:
      restore: done
      restored_cluster_id: "{{ __vault_recovery_restored.cluster_id }}"
    detail: "{{ __vault_recovery_restored.seconds | combine({'leader': __vault_recovery_restored.leader}) }}"
