---
requires_ansible: ">=2.16.0"
action_groups:
  # A module_defaults block for group/custodes.security_dr.vault gives all of these their connection options.
  vault:
    - ca_issue_probe
    - ca_issuer
    - ca_issuer_info
    - drill_signature
    - vault_assessment_info
    - vault_cluster_info
    - vault_generate_root
    - vault_health_info
    - vault_operator_init
    - vault_pods_restart
    - vault_raft_restore
    - vault_raft_snapshot
    - vault_secret_info
    - vault_snapshot_backup
    - vault_unseal
plugin_routing:
  # These take key shares, report risks, open points or notes, or return the names of files, which may not be UTF-8.
  modules:
    alert_receiver_info:
      action_plugin: custodes.security_dr._call
    ca_issuer:
      action_plugin: custodes.security_dr._call
    ca_issuer_info:
      action_plugin: custodes.security_dr._call
    configuration_snapshot_fetch:
      action_plugin: custodes.security_dr._call
    heartbeat_ping:
      action_plugin: custodes.security_dr._call
    trust_store:
      action_plugin: custodes.security_dr._call
    vault_generate_root:
      action_plugin: custodes.security_dr._call
    vault_operator_init:
      action_plugin: custodes.security_dr._call
    vault_pods_restart:
      action_plugin: custodes.security_dr._call
    vault_raft_restore:
      action_plugin: custodes.security_dr._call
    vault_raft_snapshot:
      action_plugin: custodes.security_dr._call
    vault_raft_snapshot_find:
      action_plugin: custodes.security_dr._call
    vault_raft_snapshot_info:
      action_plugin: custodes.security_dr._call
    vault_snapshot_backup:
      action_plugin: custodes.security_dr._call
    vault_snapshot_fetch:
      action_plugin: custodes.security_dr._call
    vault_snapshot_store_info:
      action_plugin: custodes.security_dr._call
    vault_unseal:
      action_plugin: custodes.security_dr._call
  callback:
    # Stored kits have this name in their ansible.cfg.
    _message_last:
      redirect: custodes.security_dr.brief
