---
# If the seal type is Shamir, Vault reads peers.json only after the node is unsealed.
- name: Unseal every survivor
  custodes.security_dr.vault_unseal:
    url: "{{ item }}"
    key_shares: "{{ __vault_quorum_key_shares }}"
    reset: true
  loop: "{{ __vault_quorum_survivor_urls }}"
  when: __vault_quorum_plan.seal_type == 'shamir'
  register: __vault_quorum_unsealed
  retries: 20
  delay: 1
  # Vault has just started, and its API may not respond yet.
  until: __vault_quorum_unsealed.error_type | default('') != 'VaultUnreachableError'

- name: Wait until the survivors have elected a leader and serve requests
  custodes.security_dr.vault_cluster_info:
    nodes: "{{ __vault_quorum_survivor_urls }}"
    wait_for: serving
    wait_timeout: "{{ vault_quorum_wait_timeout }}"

- name: Record that the survivors serve requests
  custodes.security_dr.vault_recovery_record:
    state: step
    step: The surviving nodes are serving requests
    directory: "{{ __vault_quorum_directory }}"
    facts:
      survivors_served: true
