---
- name: Generate a root token for the cluster to replace
  custodes.security_dr.vault_generate_root:
    url: "{{ __vault_recovery_leader }}"
    key_shares: "{{ vault_recovery_target_key_shares | default(__vault_recovery_key_shares, true) }}"
    nodes: "{{ __vault_recovery_nodes }}"
    cancel_existing: true
  no_log: true
  register: __vault_recovery_target_root
  failed_when: false
  when: vault_recovery_target_token | length == 0

# no_log hides the error of the previous task, so this task reports the error.
- name: Fail if the root token for the safety snapshot was not generated
  ansible.builtin.fail:
    msg: "{{ __vault_recovery_target_root.msg }}"
  when:
    - vault_recovery_target_token | length == 0
    - __vault_recovery_target_root.token is not defined

# A restore replaces all tokens. If the cluster rejects a token that was valid before, the restore has happened.
- name: Check whether the token is still valid after an interrupted restore
  custodes.security_dr.vault_cluster_info:
    nodes: "{{ __vault_recovery_nodes }}"
    token: "{{ __vault_recovery_replace_token }}"
  register: __vault_recovery_target_state
  when: __vault_recovery_run.journal.restore | default('') == 'begun'

- name: Fail if the token is no longer valid
  ansible.builtin.fail:
    msg: >-
      Cannot restore: a previous run started a restore, and the cluster no longer accepts the token from that run. A
      restore replaces all tokens, so the snapshot is probably already restored. This run has changed nothing. Read a
      secret that exists only in the snapshot. If the secret exists, the recovery is complete, and you can move journal.json in {{ __vault_recovery_directory }}
      to another directory. Otherwise set a valid vault_recovery_target_token and run the playbook again. The safety
      snapshot of the cluster is {{ __vault_recovery_run.journal.safety_snapshot | default('not taken yet') }}.
  when: __vault_recovery_target_state is not skipped and __vault_recovery_target_state.peers is none

# The cluster may have accepted writes since the previous run, so each run takes a new safety snapshot in a new file.
- name: Take a safety snapshot of the cluster to replace
  custodes.security_dr.vault_raft_snapshot:
    url: "{{ __vault_recovery_leader }}"
    token: "{{ __vault_recovery_replace_token }}"
    dest: "{{ __vault_recovery_directory }}"
  register: __vault_recovery_safety_snapshot

- name: Record the path of the safety snapshot
  custodes.security_dr.vault_recovery_record:
    state: step
    step: Safety snapshot
    directory: "{{ __vault_recovery_directory }}"
    facts:
      # If a previous run started a restore, the original data may exist only in the safety snapshot of that run.
      safety_snapshot: "{{ __vault_recovery_earlier_safety_snapshot or __vault_recovery_safety_snapshot.path }}"
      keeps_safety_snapshot: "{{ __vault_recovery_earlier_safety_snapshot | length > 0 }}"
    detail:
      safety_snapshot: "{{ __vault_recovery_safety_snapshot.path }}"
  vars:
    __vault_recovery_earlier_safety_snapshot: >-
      {{ __vault_recovery_run.journal.safety_snapshot | default('')
      if __vault_recovery_run.journal.restore | default(false) or __vault_recovery_run.journal.keeps_safety_snapshot | default(false) else '' }}
