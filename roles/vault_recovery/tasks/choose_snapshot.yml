---
# The store determines the file names. In their own directory, they cannot replace a safety snapshot or pose as a record.
- name: Create the directory for downloaded snapshots
  ansible.builtin.file:
    path: "{{ __vault_recovery_directory }}/downloads"
    state: directory
    mode: "0700"
    follow: false
  changed_when: false
  when: __vault_recovery_from_store

- name: Prompt for the private age key
  ansible.builtin.pause:
    prompt: Enter the private age key that decrypts the snapshots (only the line AGE-SECRET-KEY-1...)
    echo: false
  no_log: true
  register: __vault_recovery_age_prompt
  when: __vault_recovery_from_store and __vault_recovery_locked_stores | length > 0 and vault_recovery_age_identity | length == 0

- name: Fetch and verify the snapshot from its store
  custodes.security_dr.vault_snapshot_fetch:
    stores: >-
      {{ __vault_recovery_stores if not __vault_recovery_age_identity else __vault_recovery_stores | reject('in', __vault_recovery_locked_stores) | list
      + __vault_recovery_locked_stores | map('combine', {'age_identity': __vault_recovery_age_identity}) | list }}
    name: "{{ vault_recovery_snapshot }}"
    dest: "{{ __vault_recovery_directory }}/downloads"
    candidates: "{{ vault_recovery_snapshot_candidates }}"
    seal_type: "{{ vault_recovery_seal | default(omit, true) }}"
  register: __vault_recovery_fetched
  changed_when: __vault_recovery_fetched is changed and not ansible_check_mode
  when: __vault_recovery_from_store

- name: Find the newest valid snapshot in the directory
  custodes.security_dr.vault_raft_snapshot_find:
    path: "{{ __vault_recovery_snapshot }}"
    candidates: "{{ vault_recovery_snapshot_candidates }}"
    seal_type: "{{ vault_recovery_seal | default(omit, true) }}"
  register: __vault_recovery_found
  when: not __vault_recovery_from_store

- name: Record the chosen snapshot
  custodes.security_dr.vault_recovery_record:
    state: step
    step: Choose the snapshot
    directory: "{{ __vault_recovery_directory }}"
    facts:
      dynamic_canaries: "{{ vault_recovery_dynamic_canaries }}"
      chosen: "{{ __vault_recovery_chosen_snapshot }}"
    detail:
      snapshot: "{{ __vault_recovery_chosen_snapshot.path }}"
      raft_index: "{{ __vault_recovery_chosen_snapshot.index | default((__vault_recovery_chosen_snapshot.manifest or {}).index | default('unknown')) }}"
      skipped_snapshots: "{{ __vault_recovery_chosen_snapshot.rejected | map(attribute='name') | list }}"
