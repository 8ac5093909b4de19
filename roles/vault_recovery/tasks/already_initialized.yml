---
# After a failure, the nodes stay locked only if the recovery has changed a node. This journal entry shows that the initialization changed none.
- name: Record that this recovery has initialized no node
  custodes.security_dr.vault_recovery_record:
    state: step
    step: The first node was already initialized
    directory: "{{ __vault_recovery_directory }}"
    facts:
      initializing: false

# The preflight found this node empty. If the node has joined a cluster since then, that cluster may hold newer data.
- name: Fail if the first node joined a cluster after the preflight
  ansible.builtin.fail:
    msg: >-
      Cannot initialize {{ __vault_recovery_nodes | first }}: the node was empty during the preflight, but now belongs
      to an initialized cluster. Either it joined a running cluster (retry_join in its configuration), or another run
      initialized it. Nothing was restored, and no data was changed. Find out which cluster the node belongs to. If that
      cluster works, it needs no recovery. Otherwise isolate the node from that cluster, stop Vault, wipe the node's
      data directory, start Vault, and run the playbook again.
