---
# If one of these tasks fails, the cluster stays unknown, and the plan refuses it.
- name: Generate a root token to identify the cluster
  custodes.security_dr.vault_generate_root:
    url: "{{ __vault_recovery_nodes | first }}"
    key_shares: "{{ __vault_recovery_key_shares }}"
    nodes: "{{ __vault_recovery_nodes }}"
  no_log: true
  register: __vault_recovery_identity_root
  failed_when: false
  when: __vault_recovery_auth | length == 0 and __vault_recovery_key_shares | length > 0

- name: Check whether the cluster has the data of the snapshot
  custodes.security_dr.vault_recovery_identity_info:
    url: "{{ __vault_recovery_nodes | first }}"
    path: "{{ __vault_recovery_chosen_snapshot.path }}"
  module_defaults:
    group/custodes.security_dr.vault: >-
      {{ __vault_recovery_connection | combine({'namespace': vault_recovery_namespace if __vault_recovery_auth else ''},
      __vault_recovery_auth or {'token': __vault_recovery_identity_root.token | default(omit)}) }}
  register: __vault_recovery_identity
  failed_when: false
  when: __vault_recovery_auth | length > 0 or __vault_recovery_identity_root.token is defined

- name: Record the ID of the restored cluster
  custodes.security_dr.vault_recovery_record:
    state: step
    step: Identify the restored cluster
    directory: "{{ __vault_recovery_directory }}"
    facts:
      restored_cluster_id: "{{ __vault_recovery_identity.cluster_id }}"
  when: __vault_recovery_identity.cluster_id | default('', true) | length > 0
