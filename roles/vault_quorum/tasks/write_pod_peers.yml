---
- name: Copy the data of the surviving pods aside, write peers.json, and restart these pods
  custodes.security_dr.vault_pods_peers_json:
    survivors: "{{ __vault_quorum_plan.survivors }}"
    to_reset: "{{ __vault_quorum_plan.to_reset }}"
    peers: "{{ __vault_quorum_plan.peers }}"
    timestamp: "{{ __vault_quorum_timestamp }}"
    data_path: "{{ vault_quorum_data_path | default(omit, true) }}"
  register: __vault_quorum_backup

- name: Record that the surviving pods were started as a new cluster
  custodes.security_dr.vault_recovery_record:
    state: step
    step: Create a cluster of the survivors
    directory: "{{ __vault_quorum_directory }}"
    detail:
      backup: "{{ __vault_quorum_backup.backup_path | default('') }}"
