---
- name: Check that the restore replaced the data of the cluster
  custodes.security_dr.vault_recovery_marker:
    state: checked
    directory: "{{ __vault_recovery_directory }}"
    nodes: "{{ __vault_recovery_nodes }}"
  # These defaults replace the login and the namespace of vault_recovery_auth.
  module_defaults:
    group/custodes.security_dr.vault: "{{ __vault_recovery_connection }}"
  register: __vault_recovery_marker
  # Only the plan of a restore has this key. A quorum recovery keeps the data.
  when: __vault_recovery_plan.init_file is defined
