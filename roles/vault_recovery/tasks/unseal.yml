---
- name: Unseal every node with the key shares of the source cluster
  custodes.security_dr.vault_unseal:
    url: "{{ item }}"
    key_shares: "{{ __vault_recovery_key_shares }}"
    reset: true
    leader_url: "{{ __vault_recovery_nodes | first if item != __vault_recovery_nodes | first else omit }}"
    wait_timeout: "{{ vault_recovery_wait_timeout }}"
  loop: "{{ __vault_recovery_nodes }}"
  register: __vault_recovery_unsealed
  loop_control:
    # Stop at the first failure, because a wrong key share makes a standby hang until it is restarted (observed with OpenBao 2.6.2).
    break_when: __vault_recovery_unsealed is failed
  when: __vault_recovery_plan.seal_type == 'shamir'

# A node that has received enough key shares may still be joining. That is not a failure, and the next task waits for
# the node.
- name: Fail if a node needs more key shares
  ansible.builtin.fail:
    msg: >-
      Cannot unseal {{ __vault_recovery_sealed | map(attribute='item') | join(', ') }}: Vault needs
      {{ (__vault_recovery_sealed | first).threshold }} key shares and got {{ __vault_recovery_key_shares | length }}.
      Provide the missing key shares and run the playbook again. If your cluster needs fewer key shares, restart Vault
      on that node first, because the node still has the threshold of the temporary cluster.
  vars:
    __vault_recovery_sealed: >-
      {{ __vault_recovery_unsealed.results | default([]) | selectattr('sealed', 'defined') | selectattr('sealed') | selectattr('progress') }}
  when: __vault_recovery_sealed | length > 0

- name: Wait until every node serves requests and reports the same leader
  custodes.security_dr.vault_cluster_info:
    nodes: "{{ __vault_recovery_nodes }}"
    wait_for: serving
    wait_timeout: "{{ vault_recovery_wait_timeout }}"
  register: __vault_recovery_serving

# A sealed node reports no cluster ID. Without a manifest, a later run recognizes the restored cluster by this entry.
- name: Record that every node is unsealed
  custodes.security_dr.vault_recovery_record:
    state: step
    step: Unseal every node
    directory: "{{ __vault_recovery_directory }}"
    facts:
      restored_cluster_id: "{{ __vault_recovery_serving.nodes | map(attribute='cluster_id') | select | first | default(none) }}"
