---
# This journal entry is written before Vault creates the temporary keys. If a later run finds keys in the recovery directory,
# the entry shows that they belong to this recovery.
- name: Record the start of the initialization
  custodes.security_dr.vault_recovery_record:
    state: step
    step: Begin to initialize
    directory: "{{ __vault_recovery_directory }}"
    facts:
      initializing: true

# The restore invalidates the temporary cluster's keys. Until the restore, those keys are in a file with mode 0600.
- name: Initialize the first node
  custodes.security_dr.vault_operator_init:
    url: "{{ __vault_recovery_nodes | first }}"
    key_shares: "{{ __vault_recovery_shares }}"
    key_threshold: "{{ __vault_recovery_shares }}"
    output_file: "{{ __vault_recovery_plan.init_file }}"
  register: __vault_recovery_initialized
  vars:
    # If the seal type is Shamir, the nodes keep the temporary cluster's threshold after the restore. Therefore, the
    # threshold must be the number of key shares that the operator provides. That number may be higher than the threshold of the
    # source cluster.
    __vault_recovery_share_count: "{{ [__vault_recovery_key_shares | length, 1] | max }}"
    __vault_recovery_shares: "{{ __vault_recovery_share_count if __vault_recovery_plan.seal_type == 'shamir' else 1 }}"

- name: Fail if the first node was already initialized
  ansible.builtin.include_tasks: already_initialized.yml
  when: __vault_recovery_plan.action == 'initialize' and __vault_recovery_initialized is not changed

# Only the first node is unsealed with the temporary keys. Any other node could miss the key change during the restore, and
# its data directory would have to be wiped. The other nodes join after the restore, with the key shares of the source
# cluster.
- name: Unseal the first node with the temporary keys
  custodes.security_dr.vault_unseal:
    url: "{{ __vault_recovery_nodes | first }}"
    key_shares: "{{ __vault_recovery_init.unseal_keys_b64 }}"
  when: __vault_recovery_plan.seal_type == 'shamir'

- name: Wait until the temporary cluster has a leader
  custodes.security_dr.vault_cluster_info:
    # Query only the first node if it was just initialized, or if the seal type is Shamir (no other node is unsealed yet).
    # Otherwise, this is a resumed run, and any node may be the leader.
    nodes: >-
      {{ __vault_recovery_nodes[:1] if __vault_recovery_plan.action == 'initialize' or __vault_recovery_plan.seal_type == 'shamir'
      else __vault_recovery_nodes }}
    token: "{{ __vault_recovery_init.root_token }}"
    wait_for: serving
    wait_timeout: "{{ vault_recovery_wait_timeout }}"
  register: __vault_recovery_temporary_cluster

# Only the cluster that this recovery initialized accepts this token. The restore task later checks that the cluster ID is still the same.
- name: Fail if the first node is not in the temporary cluster
  ansible.builtin.fail:
    msg: >-
      Cannot restore: {{ __vault_recovery_nodes | first }} rejects the root token in
      {{ __vault_recovery_plan.init_file }}, so the node is not in the cluster that this recovery initialized. Its
      cluster ID is {{ __vault_recovery_temporary_id | default('not reported', true) }}. Nothing was restored, and no
      data was changed. Find out how the node joined that cluster before you run the playbook again.
  when: __vault_recovery_temporary_cluster.peers is none or not __vault_recovery_temporary_id

- name: Check that Vault can generate a root token from key shares
  custodes.security_dr.vault_generate_root:
    url: "{{ __vault_recovery_nodes | first }}"
    key_shares: "{{ __vault_recovery_key_shares }}"
  check_mode: true
  no_log: true
  register: __vault_recovery_root_check
  failed_when: false
  when: __vault_recovery_auth | length == 0

# no_log hides the error of the previous task, so this task reports the error.
- name: Fail if Vault cannot generate a root token from key shares
  ansible.builtin.fail:
    msg: "{{ __vault_recovery_root_check.msg }} Nothing was restored: the nodes have an empty temporary cluster."
  when: __vault_recovery_root_check.msg is defined

- name: Record the ID of the temporary cluster
  custodes.security_dr.vault_recovery_record:
    state: step
    step: Initialize a temporary cluster
    directory: "{{ __vault_recovery_directory }}"
    facts:
      temporary_cluster_id: "{{ __vault_recovery_temporary_id }}"
      temporary_cluster_name: "{{ __vault_recovery_temporary_cluster.nodes[0].cluster_name }}"
  register: __vault_recovery_temporary_step
