---
requires_ansible: ">=2.16.0"
action_groups:
  # A module_defaults block for group/custodes.security_dr.vault gives all of these their connection options.
  vault:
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
    internal._log_sources_info:
      action_plugin: ansible.builtin.normal
    internal._vault_configuration_info:
      action_plugin: ansible.builtin.normal
    internal._vault_standby_votes:
      action_plugin: ansible.builtin.normal
    internal._vault_stored_votes_info:
      action_plugin: ansible.builtin.normal
    # These report risks, open points or notes, which only an action can pass on.
    internal._monitoring_plan:
      action_plugin: custodes.security_dr._call
    internal._vault_agent_host:
      action_plugin: custodes.security_dr._call
    internal._vault_kit_record:
      action_plugin: custodes.security_dr._call
    internal._log_service_info:
      action_plugin: custodes.security_dr._call
    internal._vault_mounts_info:
      action_plugin: custodes.security_dr._call
    internal._vault_server_host:
      action_plugin: custodes.security_dr._call
    internal.agent_service:
      action_plugin: custodes.security_dr._call
    internal.alertmanager_config:
      action_plugin: custodes.security_dr._call
    internal.alertmanager_delivery_test:
      action_plugin: custodes.security_dr._call
    internal.fluent_bit_config:
      action_plugin: custodes.security_dr._call
    internal.log_index:
      action_plugin: custodes.security_dr._call
    internal.log_marker:
      action_plugin: custodes.security_dr._call
    internal.prometheus_reload:
      action_plugin: custodes.security_dr._call
    internal.trust_store_configmap:
      action_plugin: custodes.security_dr._call
    alert_receiver_info:
      action_plugin: custodes.security_dr._call
    ca_issuer:
      action_plugin: custodes.security_dr._call
    ca_issuer_info:
      action_plugin: custodes.security_dr._call
    heartbeat_ping:
      action_plugin: custodes.security_dr._call
    trust_store:
      action_plugin: custodes.security_dr._call
    vault_raft_restore:
      action_plugin: custodes.security_dr._call
    vault_raft_snapshot:
      action_plugin: custodes.security_dr._call
    vault_raft_snapshot_find:
      action_plugin: custodes.security_dr._call
    vault_snapshot_backup:
      action_plugin: custodes.security_dr._call
    vault_snapshot_fetch:
      action_plugin: custodes.security_dr._call
    vault_snapshot_store_info:
      action_plugin: custodes.security_dr._call
    internal.vault_site_node:
      action_plugin: custodes.security_dr._call
    # These return the names of files, which may not be UTF-8.
    internal.configuration_snapshot:
      action_plugin: custodes.security_dr._call
    configuration_snapshot_fetch:
      action_plugin: custodes.security_dr._call
    internal.configuration_archive:
      action_plugin: custodes.security_dr._call
    internal.safe_directory:
      action_plugin: custodes.security_dr._call
    internal.safe_file:
      action_plugin: custodes.security_dr._call
    internal.safe_file_info:
      action_plugin: custodes.security_dr._call
    vault_operator_init:
      action_plugin: custodes.security_dr._call
    vault_raft_snapshot_info:
      action_plugin: custodes.security_dr._call
    # These take key shares, which must stay out of the module's file.
    internal.vault_escrow_snapshot:
      action_plugin: custodes.security_dr._call
    vault_generate_root:
      action_plugin: custodes.security_dr._call
    vault_pods_restart:
      action_plugin: custodes.security_dr._call
    internal.vault_recovery_login:
      action_plugin: custodes.security_dr.internal.vault_recovery_login
    internal.vault_recovery_risk_info:
      action_plugin: custodes.security_dr._call
    internal.vault_secrets_compare:
      action_plugin: custodes.security_dr._call
    internal.vault_secrets_restore:
      action_plugin: custodes.security_dr._call
    internal.vault_snapshot_diff_info:
      action_plugin: custodes.security_dr._call
    vault_unseal:
      action_plugin: custodes.security_dr._call
    # Deprecated.
    disk_space_info:
      redirect: custodes.security_dr.internal.disk_space_info
      deprecation:
        removal_date: "9999-12-31"
        warning_text: Use the fact ansible_facts.mounts.
    vault_raft_data_aside:
      redirect: custodes.security_dr.vault_raft_data_backup
      deprecation:
        removal_date: "9999-12-31"
        warning_text: Use custodes.security_dr.vault_raft_data_backup instead.
    # Tasks name the modules and the actions in internal/ without that directory.
    _alert_acceptance:
      redirect: custodes.security_dr.internal._alert_acceptance
    _bundled:
      redirect: custodes.security_dr.internal._bundled
    _ca_rotation:
      redirect: custodes.security_dr.internal._ca_rotation
    _check_selection:
      redirect: custodes.security_dr.internal._check_selection
    _derive:
      redirect: custodes.security_dr.internal._derive
    _drill_backups:
      redirect: custodes.security_dr.internal._drill_backups
    _drill_host:
      redirect: custodes.security_dr.internal._drill_host
    _drill_survey:
      redirect: custodes.security_dr.internal._drill_survey
    _fleet:
      redirect: custodes.security_dr.internal._fleet
    _host_detection:
      redirect: custodes.security_dr.internal._host_detection
    _log_pods:
      redirect: custodes.security_dr.internal._log_pods
    _log_proof:
      redirect: custodes.security_dr.internal._log_proof
    _log_service_info:
      redirect: custodes.security_dr.internal._log_service_info
    _log_sources_info:
      redirect: custodes.security_dr.internal._log_sources_info
    _monitoring_assessment:
      redirect: custodes.security_dr.internal._monitoring_assessment
    _monitoring_plan:
      redirect: custodes.security_dr.internal._monitoring_plan
    _monitoring_pods:
      redirect: custodes.security_dr.internal._monitoring_pods
    _piped_options:
      redirect: custodes.security_dr._call
    _report:
      redirect: custodes.security_dr.internal._report
    _reporting:
      redirect: custodes.security_dr._call
    _vault_agent_host:
      redirect: custodes.security_dr.internal._vault_agent_host
    _vault_agent_step:
      redirect: custodes.security_dr.internal._vault_agent_step
    _vault_assessment:
      redirect: custodes.security_dr.internal._vault_assessment
    _vault_canary_login:
      redirect: custodes.security_dr.internal._vault_canary_login
    _vault_certificates:
      redirect: custodes.security_dr.internal._vault_certificates
    _vault_configuration_info:
      redirect: custodes.security_dr.internal._vault_configuration_info
    _vault_cronjob:
      redirect: custodes.security_dr.internal._vault_cronjob
    _vault_key_shares:
      redirect: custodes.security_dr.internal._vault_key_shares
    _vault_kit_login:
      redirect: custodes.security_dr.internal._vault_kit_login
    _vault_kit_record:
      redirect: custodes.security_dr.internal._vault_kit_record
    _vault_kit_servers:
      redirect: custodes.security_dr.internal._vault_kit_servers
    _vault_mounts_info:
      redirect: custodes.security_dr.internal._vault_mounts_info
    _vault_proof:
      redirect: custodes.security_dr.internal._vault_proof
    _vault_protection_removal:
      redirect: custodes.security_dr.internal._vault_protection_removal
    _vault_protection_summary:
      redirect: custodes.security_dr.internal._vault_protection_summary
    _vault_recovered_backup:
      redirect: custodes.security_dr.internal._vault_recovered_backup
    _vault_report:
      redirect: custodes.security_dr.internal._vault_report
    _vault_rescue:
      redirect: custodes.security_dr.internal._vault_rescue
    _vault_sandbox:
      redirect: custodes.security_dr.internal._vault_sandbox
    _vault_sandboxed:
      redirect: custodes.security_dr.internal._vault_sandboxed
    _vault_server_host:
      redirect: custodes.security_dr.internal._vault_server_host
    _vault_server_step:
      redirect: custodes.security_dr.internal._vault_server_step
    _vault_standby_votes:
      redirect: custodes.security_dr.internal._vault_standby_votes
    _vault_store_access:
      redirect: custodes.security_dr.internal._vault_store_access
    _vault_stored_votes_info:
      redirect: custodes.security_dr.internal._vault_stored_votes_info
    _vault_takeover:
      redirect: custodes.security_dr.internal._vault_takeover
    _vault_tls:
      redirect: custodes.security_dr.internal._vault_tls
    agent_files_info:
      redirect: custodes.security_dr.internal.agent_files_info
    agent_install:
      redirect: custodes.security_dr.internal.agent_install
    agent_service:
      redirect: custodes.security_dr.internal.agent_service
    alertmanager_config:
      redirect: custodes.security_dr.internal.alertmanager_config
    alertmanager_delivery_test:
      redirect: custodes.security_dr.internal.alertmanager_delivery_test
    configuration_archive:
      redirect: custodes.security_dr.internal.configuration_archive
    configuration_snapshot:
      redirect: custodes.security_dr.internal.configuration_snapshot
    drill_fault:
      redirect: custodes.security_dr.internal.drill_fault
    drill_part:
      redirect: custodes.security_dr.internal.drill_part
    drill_record:
      redirect: custodes.security_dr.internal.drill_record
    drill_step:
      redirect: custodes.security_dr.internal.drill_step
    fluent_bit_config:
      redirect: custodes.security_dr.internal.fluent_bit_config
    fluent_bit_defaults_info:
      redirect: custodes.security_dr.internal.fluent_bit_defaults_info
    hidden_command:
      redirect: custodes.security_dr.internal.hidden_command
    host_detection_summary:
      redirect: custodes.security_dr.internal.host_detection_summary
    http_request:
      redirect: custodes.security_dr.internal.http_request
    linear_strategy:
      redirect: custodes.security_dr.internal.linear_strategy
    log_index:
      redirect: custodes.security_dr.internal.log_index
    log_marker:
      redirect: custodes.security_dr.internal.log_marker
    log_marker_info:
      redirect: custodes.security_dr.internal.log_marker_info
    prometheus_reload:
      redirect: custodes.security_dr.internal.prometheus_reload
    safe_directory:
      redirect: custodes.security_dr.internal.safe_directory
    safe_file:
      redirect: custodes.security_dr.internal.safe_file
    safe_file_info:
      redirect: custodes.security_dr.internal.safe_file_info
    trust_store_configmap:
      redirect: custodes.security_dr.internal.trust_store_configmap
    vault_active_site:
      redirect: custodes.security_dr.internal.vault_active_site
    vault_assessment_report:
      redirect: custodes.security_dr.internal.vault_assessment_report
    vault_audit_file:
      redirect: custodes.security_dr.internal.vault_audit_file
    vault_escrow_snapshot:
      redirect: custodes.security_dr.internal.vault_escrow_snapshot
    vault_lost_window_repair:
      redirect: custodes.security_dr.internal.vault_lost_window_repair
    vault_lost_window_review:
      redirect: custodes.security_dr.internal.vault_lost_window_review
    vault_origin_info:
      redirect: custodes.security_dr.internal.vault_origin_info
    vault_pods_info:
      redirect: custodes.security_dr.internal.vault_pods_info
    vault_pods_lock:
      redirect: custodes.security_dr.internal.vault_pods_lock
    vault_pods_peers_json:
      redirect: custodes.security_dr.internal.vault_pods_peers_json
    vault_protection:
      redirect: custodes.security_dr.internal.vault_protection
    vault_protection_host_info:
      redirect: custodes.security_dr.internal.vault_protection_host_info
    vault_quorum_preflight:
      redirect: custodes.security_dr.internal.vault_quorum_preflight
    vault_raft_data_absent:
      redirect: custodes.security_dr.internal.vault_raft_data_absent
    vault_raft_data_backup:
      redirect: custodes.security_dr.internal.vault_raft_data_backup
    vault_raft_peers_info:
      redirect: custodes.security_dr.internal.vault_raft_peers_info
    vault_raft_peers_json:
      redirect: custodes.security_dr.internal.vault_raft_peers_json
    vault_raft_promote:
      redirect: custodes.security_dr.internal.vault_raft_promote
    vault_recovery_identity_info:
      redirect: custodes.security_dr.internal.vault_recovery_identity_info
    vault_recovery_kit:
      redirect: custodes.security_dr.internal.vault_recovery_kit
    vault_recovery_kit_info:
      redirect: custodes.security_dr.internal.vault_recovery_kit_info
    vault_recovery_lock:
      redirect: custodes.security_dr.internal.vault_recovery_lock
    vault_recovery_login:
      redirect: custodes.security_dr.internal.vault_recovery_login
    vault_recovery_marker:
      redirect: custodes.security_dr.internal.vault_recovery_marker
    vault_recovery_node_check:
      redirect: custodes.security_dr.internal.vault_recovery_node_check
    vault_recovery_node_inspect:
      redirect: custodes.security_dr.internal.vault_recovery_node_inspect
    vault_recovery_postcheck:
      redirect: custodes.security_dr.internal.vault_recovery_postcheck
    vault_recovery_preflight:
      redirect: custodes.security_dr.internal.vault_recovery_preflight
    vault_recovery_record:
      redirect: custodes.security_dr.internal.vault_recovery_record
    vault_recovery_request:
      redirect: custodes.security_dr.internal.vault_recovery_request
    vault_recovery_risk_info:
      redirect: custodes.security_dr.internal.vault_recovery_risk_info
    vault_recovery_step:
      redirect: custodes.security_dr.internal.vault_recovery_step
    vault_secrets_compare:
      redirect: custodes.security_dr.internal.vault_secrets_compare
    vault_secrets_restore:
      redirect: custodes.security_dr.internal.vault_secrets_restore
    vault_server_config:
      redirect: custodes.security_dr.internal.vault_server_config
    vault_server_log_info:
      redirect: custodes.security_dr.internal.vault_server_log_info
    vault_site_node:
      redirect: custodes.security_dr.internal.vault_site_node
    vault_site_plan:
      redirect: custodes.security_dr.internal.vault_site_plan
    vault_site_request:
      redirect: custodes.security_dr.internal.vault_site_request
    vault_snapshot_access:
      redirect: custodes.security_dr.internal.vault_snapshot_access
    vault_snapshot_diff_info:
      redirect: custodes.security_dr.internal.vault_snapshot_diff_info
    vault_step_down:
      redirect: custodes.security_dr.internal.vault_step_down
    vault_token_revoke:
      redirect: custodes.security_dr.internal.vault_token_revoke
  callback:
    # The public name of the kit's callback, for the playbooks that run outside of a kit.
    brief:
      redirect: custodes.security_dr._message_last
  action:
    _ca_rotation:
      redirect: custodes.security_dr.internal._ca_rotation
    _bundled:
      redirect: custodes.security_dr.internal._bundled
    _check_selection:
      redirect: custodes.security_dr.internal._check_selection
    _derive:
      redirect: custodes.security_dr.internal._derive
    _drill_backups:
      redirect: custodes.security_dr.internal._drill_backups
    _drill_survey:
      redirect: custodes.security_dr.internal._drill_survey
    _fleet:
      redirect: custodes.security_dr.internal._fleet
    _host_detection:
      redirect: custodes.security_dr.internal._host_detection
    _log_pods:
      redirect: custodes.security_dr.internal._log_pods
    _log_proof:
      redirect: custodes.security_dr.internal._log_proof
    _monitoring_assessment:
      redirect: custodes.security_dr.internal._monitoring_assessment
    _monitoring_pods:
      redirect: custodes.security_dr.internal._monitoring_pods
    _piped_options:
      redirect: custodes.security_dr._call
    _report:
      redirect: custodes.security_dr.internal._report
    _reporting:
      redirect: custodes.security_dr._call
    _vault_agent_step:
      redirect: custodes.security_dr.internal._vault_agent_step
    _vault_assessment:
      redirect: custodes.security_dr.internal._vault_assessment
    _vault_canary_login:
      redirect: custodes.security_dr.internal._vault_canary_login
    _vault_certificates:
      redirect: custodes.security_dr.internal._vault_certificates
    _vault_cronjob:
      redirect: custodes.security_dr.internal._vault_cronjob
    _vault_key_shares:
      redirect: custodes.security_dr.internal._vault_key_shares
    _vault_kit_login:
      redirect: custodes.security_dr.internal._vault_kit_login
    _vault_kit_servers:
      redirect: custodes.security_dr.internal._vault_kit_servers
    _vault_proof:
      redirect: custodes.security_dr.internal._vault_proof
    _vault_protection_removal:
      redirect: custodes.security_dr.internal._vault_protection_removal
    _vault_protection_summary:
      redirect: custodes.security_dr.internal._vault_protection_summary
    _vault_report:
      redirect: custodes.security_dr.internal._vault_report
    _vault_rescue:
      redirect: custodes.security_dr.internal._vault_rescue
    _vault_sandbox:
      redirect: custodes.security_dr.internal._vault_sandbox
    _vault_sandboxed:
      redirect: custodes.security_dr.internal._vault_sandboxed
    _vault_server_step:
      redirect: custodes.security_dr.internal._vault_server_step
    _vault_store_access:
      redirect: custodes.security_dr.internal._vault_store_access
    _vault_takeover:
      redirect: custodes.security_dr.internal._vault_takeover
    drill_part:
      redirect: custodes.security_dr.internal.drill_part
    drill_record:
      redirect: custodes.security_dr.internal.drill_record
    drill_step:
      redirect: custodes.security_dr.internal.drill_step
    hidden_command:
      redirect: custodes.security_dr.internal.hidden_command
    host_detection_summary:
      redirect: custodes.security_dr.internal.host_detection_summary
    linear_strategy:
      redirect: custodes.security_dr.internal.linear_strategy
    vault_active_site:
      redirect: custodes.security_dr.internal.vault_active_site
    vault_assessment_report:
      redirect: custodes.security_dr.internal.vault_assessment_report
    vault_protection:
      redirect: custodes.security_dr.internal.vault_protection
    vault_recovery_kit:
      redirect: custodes.security_dr.internal.vault_recovery_kit
    vault_recovery_kit_info:
      redirect: custodes.security_dr.internal.vault_recovery_kit_info
    vault_recovery_login:
      redirect: custodes.security_dr.internal.vault_recovery_login
    vault_recovery_record:
      redirect: custodes.security_dr.internal.vault_recovery_record
    vault_recovery_request:
      redirect: custodes.security_dr.internal.vault_recovery_request
    vault_recovery_step:
      redirect: custodes.security_dr.internal.vault_recovery_step
    vault_site_plan:
      redirect: custodes.security_dr.internal.vault_site_plan
    vault_site_request:
      redirect: custodes.security_dr.internal.vault_site_request
