---
requires_ansible: ">=2.16.0"
action_groups:
  # A module_defaults block for group/custodes.security_dr.vault gives all of these their connection options.
  vault:
    - _ca_forecast
    - _vault_mounts_info
    - _vault_standby_votes
    - ca_issue_probe
    - ca_issuer
    - ca_issuer_info
    - drill_signature
    - vault_assessment_info
    - vault_audit_file
    - vault_cluster_info
    - vault_generate_root
    - vault_health_info
    - vault_lost_window_repair
    - vault_lost_window_review
    - vault_operator_init
    - vault_pods_info
    - vault_pods_lock
    - vault_pods_peers_json
    - vault_pods_restart
    - vault_quorum_preflight
    - vault_raft_promote
    - vault_raft_restore
    - vault_raft_snapshot
    - vault_recovery_identity_info
    - vault_recovery_login
    - vault_recovery_marker
    - vault_recovery_postcheck
    - vault_recovery_preflight
    - vault_recovery_risk_info
    - vault_secret_info
    - vault_secrets_compare
    - vault_secrets_restore
    - vault_snapshot_access
    - vault_snapshot_backup
    - vault_step_down
    - vault_token_revoke
    - vault_unseal
plugin_routing:
  modules:
    # Without an action, ansible-core 2.16 looks for one by the text before the first underscore, and warns about the empty name.
    _monitoring_plan:
      action_plugin: ansible.builtin.normal
    _ca_client_check:
      action_plugin: ansible.builtin.normal
    _ca_forecast:
      action_plugin: ansible.builtin.normal
    _vault_agent_host:
      action_plugin: ansible.builtin.normal
    _vault_configuration_info:
      action_plugin: ansible.builtin.normal
    _vault_mounts_info:
      action_plugin: ansible.builtin.normal
    _vault_server_host:
      action_plugin: ansible.builtin.normal
    _vault_standby_votes:
      action_plugin: ansible.builtin.normal
    _vault_stored_votes_info:
      action_plugin: ansible.builtin.normal
    # These take key shares, which must stay out of the module's file.
    vault_escrow_snapshot:
      action_plugin: custodes.security_dr._piped_options
    vault_generate_root:
      action_plugin: custodes.security_dr._piped_options
    vault_pods_restart:
      action_plugin: custodes.security_dr._piped_options
    vault_recovery_login:
      action_plugin: custodes.security_dr._piped_options
    vault_recovery_risk_info:
      action_plugin: custodes.security_dr._piped_options
    vault_secrets_compare:
      action_plugin: custodes.security_dr._piped_options
    vault_secrets_restore:
      action_plugin: custodes.security_dr._piped_options
    vault_snapshot_diff_info:
      action_plugin: custodes.security_dr._piped_options
    vault_unseal:
      action_plugin: custodes.security_dr._piped_options
    disk_space_info:
      deprecation:
        removal_date: "9999-12-31"
        warning_text: Use the fact ansible_facts.mounts.
    vault_raft_data_aside:
      redirect: custodes.security_dr.vault_raft_data_backup
      deprecation:
        removal_date: "9999-12-31"
        warning_text: Use custodes.security_dr.vault_raft_data_backup instead.
