---
- name: Fail if there are no nodes
  ansible.builtin.fail:
    msg: "Cannot recover the quorum: there are no nodes. Nothing was changed. Use an inventory (-i) with the group 'vault', or set vault_recovery_kubernetes."
  when: not __vault_quorum_in_pods and groups['vault'] | default([]) | length == 0

- name: Read the Raft data of every pod
  custodes.security_dr.vault_pods_info:
    raft_data: true
    data_path: "{{ vault_quorum_data_path | default(omit, true) }}"
  register: __vault_quorum_pods
  when: __vault_quorum_in_pods

- name: Take the lock and read the journal of an earlier run
  custodes.security_dr.vault_recovery_record:
    state: started
    directory: "{{ __vault_quorum_directory }}"
    nodes: "{{ __vault_quorum_nodes | map(attribute='url') | list }}"
  register: __vault_quorum_run

- name: Check that the quorum is lost and plan the recovery
  custodes.security_dr.vault_quorum_preflight:
    nodes: "{{ __vault_quorum_nodes }}"
    lost: "{{ vault_quorum_lost }}"
    earlier_plan: "{{ __vault_quorum_run.journal.quorum | default(omit) }}"
    survivors_served: "{{ __vault_quorum_run.journal.survivors_served | default(false) }}"
    verify_with_key_shares: "{{ __vault_recovery_auth | length == 0 }}"
    generate_root_enabled: "{{ vault_recovery_generate_root_enabled | default(false) }}"
    timeout: 10
    retries: 1
  register: __vault_quorum_plan

- name: Show the planned steps
  ansible.builtin.debug:
    msg: >-
      {{ {'nothing': __vault_quorum_no_steps, 'rejoin': __vault_quorum_rejoin_steps,
      'recover': __vault_quorum_recover_steps}[__vault_quorum_plan.action] }}
  vars:
    __vault_quorum_no_steps: [Every node is serving requests. There is nothing to recover.]
    __vault_quorum_rejoin_steps: >-
      {{ __vault_quorum_plan.follow_ups
      + ['Rejoin these lost nodes: ' ~ (__vault_quorum_plan.to_rejoin | join(', ') or 'none, because their hosts are unreachable')] }}
    __vault_quorum_recover_steps: >-
      {{ ['Move the data aside on these lost nodes: ' ~ (__vault_quorum_plan.to_reset | join(', ') or 'none, because they are empty or unreachable'),
      'Create a cluster of these survivors: ' ~ (__vault_quorum_plan.survivors | join(', '))] + __vault_quorum_rejoin_steps }}

# This is the last play that can prompt the operator. If the seal type is Shamir, the key shares unseal the nodes. If
# vault_recovery_auth is not set, the key shares also generate the root token that reads the canaries.
- name: Prompt for the key shares
  ansible.builtin.pause:
    prompt: Enter the key shares of this cluster on one line, separated by spaces. Press Enter only after the last key share
    echo: false
  no_log: true
  register: __vault_recovery_prompt
  when:
    - __vault_quorum_plan.action != 'nothing' and not ansible_check_mode
    - vault_recovery_key_shares | default([]) | length == 0
    - __vault_quorum_plan.seal_type == 'shamir' or __vault_recovery_auth | length == 0

- name: Fail if the required key shares are missing
  ansible.builtin.fail:
    msg: >-
      No key shares: vault_recovery_key_shares is not set, and none were entered at the prompt. A Shamir seal needs key
      shares to unseal the nodes. Key shares are also needed to read the canaries, unless vault_recovery_auth is set. Nothing
      was changed.
  when:
    - __vault_recovery_prompt is not skipped
    - __vault_recovery_prompt.user_input | default('') | length == 0

- name: Fail if there are too few key shares
  ansible.builtin.fail:
    msg: >-
      Cannot recover with {{ __vault_quorum_key_shares | unique(case_sensitive=true) | length }} distinct key shares: the cluster needs
      {{ __vault_quorum_plan.key_threshold }}. Nothing was changed.
  when:
    - __vault_quorum_plan.action != 'nothing' and not ansible_check_mode
    - __vault_quorum_plan.seal_type == 'shamir' or __vault_recovery_auth | length == 0
    - __vault_quorum_key_shares | unique(case_sensitive=true) | length < __vault_quorum_plan.key_threshold

# The next steps stop Vault on the survivors. The plan is saved first, so that a later run does not mistake the stopped survivors for lost nodes.
- name: Record the plan in the journal
  custodes.security_dr.vault_recovery_record:
    state: step
    step: Preflight
    directory: "{{ __vault_quorum_directory }}"
    facts:
      quorum: "{{ dict(['survivors', 'lost', 'peers', 'seal_type'] | zip(__vault_quorum_plan_values)) | combine({'timestamp': __vault_quorum_timestamp}) }}"
    detail:
      action: "{{ __vault_quorum_plan.action }}"
      lost: "{{ __vault_quorum_plan.lost | join(' ') }}"
  vars:
    __vault_quorum_plan_values: "{{ ['survivors', 'lost', 'peers', 'seal_type'] | map('extract', __vault_quorum_plan) }}"
  when: __vault_quorum_plan.action != 'nothing'

- name: Group the hosts for the next plays
  ansible.builtin.add_host:
    name: "{{ item.1 }}"
    groups: "vault_quorum_{{ item.0.group }}"
  loop: "{{ __vault_quorum_groups | subelements('hosts') }}"
  loop_control:
    label: "{{ item.1 }}: {{ item.0.group }}"
  changed_when: false
  when: not __vault_quorum_in_pods
  vars:
    __vault_quorum_groups:
      - group: survivors
        hosts: "{{ __vault_quorum_plan.survivors if __vault_quorum_plan.action == 'recover' else [] }}"
      - group: to_reset
        hosts: "{{ __vault_quorum_plan.to_reset }}"
      - group: to_rejoin
        hosts: "{{ __vault_quorum_plan.to_rejoin }}"
