---
major_changes:
  - >-
    deploy_vault playbook, vault_server role - install, reconfigure and upgrade Vault servers with Raft storage under systemd, one node at a time.
    Vault validates the new configuration before the role replaces the old configuration.
minor_changes:
  - >-
    vault_server - sets Vault's HTTP read timeout to 15 minutes by default (``vault_server_http_read_timeout``). With Vault's own default of
    30 seconds, restoring a large snapshot fails.
  - >-
    vault_audit_file, vault_step_down modules - enable the file audit device, and make the leader step down before a restart.
