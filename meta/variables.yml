---
# The public variables that are not in the argument spec of a role. `make format` writes docs/reference/playbook-variables.md from this file.
#
# The fields of a playbook:
#   only_reads  It changes no system.
#   roles       It reads the variables of these roles.
#   also        It reads these variables, which another entry or a role describes.
#   variables   Its own variables, with their descriptions.

# Many playbooks read these.
shared:
  vault_store: "Store of the snapshots: a URL, a dictionary, a directory, or a list of them."
  vault_store_credentials: The store's key, `role` or `ask`.
  vault_key_shares: Unseal or recovery key shares, for a run without a terminal.
  vault_kit_password: Password of the recovery kit, for a run without a terminal.
  vault_kubernetes: NAMESPACE/STATEFULSET, if Vault runs in Kubernetes.
  vault_api_addr: A node's own address, such as https://vault-1:8200. Set it for each host.
  vault_product: Either `vault` or `openbao`.
  vault_binary: Path of a server program on the controller, for new hosts or for a sandbox on the controller.
  vault_active_site: The active site, `a` or `b`, in place of the hosts' site records.
  vault_client_addr: "Address at which the clients reach Vault, such as that of a load balancer. Default: the one that protect_vault has recorded in the kit."
  vault_client_ca_cert: "File with the CA that the clients trust. Default: the one that protect_vault has recorded in the kit."
  vault_failover_command: Shell command on the controller that moves DNS or the load balancer. It gets VAULT_ACTIVE_SITE (a or b) and VAULT_ACTIVE_NODES.
  vault_certificate_command: Shell command on the controller that signs the request in VAULT_CSR_FILE for a new node, and writes VAULT_CERT_FILE.
  vault_kit_time: "In a recovery kit, the time whose saved servers a recovery installs, or `latest`. Default: the time that you recover."
  vault_kit_url: "In a recovery kit, the address of the cluster. Default: the first of the kit's nodes."
  custodes_accept_risks: Names of the risks that a run without a terminal accepts. A run that stops at a risk prints the value.
  custodes_docs_url: Address of your copy of this manual, for the links in alerts and in systemd units.

# The collection sets these.
written:
  vault_recovery_result: Result of the role vault_recovery.
  vault_quorum_result: Result of the role vault_quorum.
  dr_drill_part: Part of a drill that is running.
  vault_kit_secrets: In a kit, its encrypted values.
  vault_kit_audit_shipping: In a kit, the log backends, host names and files of the audit log.
  vault_store_history: In a kit, the stores that the backups have left.
  vault_protect_skips_heartbeat: In a kit, whether the operator wants no heartbeat.
  vault_protect_accepted_risks: In a kit, the accepted risks of its stores and its key.
  vault_recovery_clients: In a kit, the address and the CA of the clients.
  vault_protect_agent: In a kit, the settings of the agents.
  vault_protect_store: In a kit, the options of the store for a CronJob.
  vault_protect_heartbeat: In a kit, the heartbeat of the backups.
  vault_protect_heartbeat_ca: In a kit, the certificates that verify a heartbeat URL from the prompt.
  vault_protect_further_keys: In a kit, the further stores for which it has its own key.
  vault_protect_heartbeat_url: In a kit of an earlier release, the URL of that heartbeat.
  vault_protect_earlier_logins: In a kit, the logins for the agents of a cluster that is restored from an older snapshot.
  vault_protect_exposed_keys: In a kit, the stores' keys of a lost kit, until they are revoked.
  vault_protect_previous_auth: In a kit, the logins that older snapshots contain.
  vault_protect_spare_auth: In a kit, a spare login that takes snapshots.
  vault_protect_test_auth: In a kit, the login of the restore test.
  vault_protect_pod_auth: In a kit, the login of the CronJob.

# The check for misspelled variables names the successor of each of these.
removed:
  alertmanager_routes_replace: custodes_accept_risks
  dr_drill_dead_man_seconds: dr_drill_rollback_after
  dr_drill_head: dr_drill_known_sha256
  dr_drill_host_detection_folder: dr_drill_host_detection_directory
  dr_drill_settle: dr_drill_alert_resolve_wait
  dr_drill_watchers_fault: dr_drill_monitoring_fault
  dr_drill_watchers_labels: dr_drill_monitoring_labels
  dr_drill_watchers_objective: dr_drill_monitoring_objective
  fluent_bit_bound_bytes: fluent_bit_queue_max_bytes
  fluent_bit_buffer_directory: fluent_bit_local_directory
  fluent_bit_buffer_keep: fluent_bit_local_max_bytes
  fluent_bit_buffer_max_bytes: fluent_bit_local_max_bytes
  fluent_bit_local_keep: fluent_bit_local_max_bytes
  log_pipeline_ask_from: log_pipeline_query_host
  trust_store_census: trust_store_endpoint_scan
  trust_store_census_max_age: trust_store_endpoint_scan_max_age
  vault_escrow_key_shares: vault_key_shares
  vault_protect_key_shares: vault_key_shares
  vault_recovery_allow_audit_removal: custodes_accept_risks
  vault_recovery_key_shares: vault_key_shares
  vault_recovery_objective: vault_recovery_rto
  vault_recovery_redundant_timeout: vault_recovery_redundancy_timeout
  vault_secrets_store: vault_store
  watchdog_patience: watchdog_grace_period

playbooks:
  assess_hosts:
    only_reads: true
    variables:
      host_detection_hosts: "Host pattern. Default: all."
      host_detection_since: Start of a period, such as 4h or 2026-11-24T02:00:00Z. Adds the ended findings, and the times without a scan.
      host_detection_fail_on: "Set to `blind` or `findings` to fail the run on that verdict or a worse one, for CI. Default: never."
      host_detection_assess_directory: "Directory for host-assessment.html and host-assessment.json. Default: the working directory."
  assess_monitoring:
    only_reads: true
    also: [monitoring_hosts, monitoring_rules_url, monitoring_rules_ca_cert, monitoring_rules_username, monitoring_rules_password, monitoring_rules_promtool]
    variables:
      monitoring_prometheus: "Address of a Prometheus, or a list. Default: the Prometheus on the first host of the group prometheus."
      monitoring_kubernetes: NAMESPACE or NAMESPACE/NAME of a Prometheus resource, in kubectl's current context.
      monitoring_kubernetes_ignore: Workloads that need no alerts, each as NAMESPACE or NAMESPACE/NAME.
      monitoring_alertmanager: Addresses of the Alertmanagers, if those in prometheus.yml do not work from here or need the login.
      monitoring_ca_cert: "CA certificates on the controller. Default: the system's."
      monitoring_username: User for basic authentication.
      monitoring_password: Password for basic authentication.
      monitoring_assess_skip: Rows to omit, such as grafana_down.
      monitoring_assess_fail_on: "Set to `nobody`, `unknown`, `notified` or `late` to fail the run on that verdict or a worse one, for CI. Default: never."
      monitoring_assess_directory: "Directory for monitoring-assessment.html and monitoring-assessment.json. Default: the working directory."
  assess_vault:
    only_reads: true
    also: [vault_recovery_store, vault_recovery_other_stores, vault_recovery_rpo, vault_recovery_rto, vault_kit_directory, vault_kit_password,
           vault_store_credentials, vault_snapshot_name, vault_api_addr, vault_active_site]
    variables:
      vault_kubernetes: NAMESPACE/STATEFULSET, if Vault runs in Kubernetes. It replaces VAULT_ADDR.
      vault_store: "Snapshot store, or a list of stores. The snapshots may be from other tools. Default: the stores of protect_vault."
      vault_escrow_stores: Stores with escrow snapshots, if these are not in the folder `escrow` of vault_store.
      vault_rpo: "Maximum loss of data, such as 10s or 30m. Default: that of the backup, or else 26h."
      vault_snapshot_hosts: Backup hosts whose agents the playbook checks, in addition to those of the nodes.
      vault_assess_region: "Region or site of the cluster. Default: the option vault_region of a store, or the region in AWS host names."
      vault_assess_seal_region: "Region or site of the key of an auto-unseal. Default: the region in the ID of an AWS or Google key."
      vault_assess_vault: Connection and login options, as in the Vault modules. By default, those of the kit, or VAULT_ADDR and your token.
      vault_assess_directory: "Directory for vault-assessment.html and vault-assessment.json. Default: the working directory."
      vault_assess_fail_on: "Set to `fails` or `unknown` to fail the run on that verdict, for CI. Default: never."
  back_up_configuration:
    also: [vault_recovery_store, vault_recovery_other_stores]
    variables:
      configuration_age_recipients: Public age keys. Defaults to the age_recipients of each store.
      configuration_hosts: "Host pattern, set with -e or for all hosts. Default: vault, or the group of the active site."
      configuration_paths: More files and directories of a host, as glob patterns.
      configuration_include_keys: Set to true to save the private keys of TLS and of the CAs too. A seal key is never saved.
  deploy_host_detection:
    roles: [host_detection]
    variables:
      host_detection_hosts: "Host pattern. Default: all."
      host_detection_accept: IDs from assess_hosts, separated by commas. The run accepts only these findings, and installs nothing.
      host_detection_batches: >-
        Sizes of the batches. The last size is repeated.
        Default: one host, then 10% but at least 3 hosts, then 25% but at least 20 hosts.
      host_detection_max_fail_percentage: "The rollout stops when the total number of failures exceeds this percentage of the current batch size. Default: 10."
      host_detection_rollout_directory: "Directory on the controller for the files \"summary.json\" and \"unfinished\". Default: host-detection-rollout."
  deploy_log_pipeline:
    roles: [fluent_bit]
    also: [log_pipeline_search, log_pipeline_backends, log_pipeline_hosts, log_pipeline_marker_file, log_pipeline_marker_format, log_pipeline_wait,
           log_pipeline_query_host, log_pipeline_nodes, log_pipeline_retention, vault_server_audit_file, host_detection_log_directory]
  deploy_monitoring:
    roles: [alertmanager_routes, monitoring_rules, vault_canary, watchdog]
    also: [monitoring_prometheus, monitoring_alertmanager, monitoring_ca_cert, monitoring_username, monitoring_password, monitoring_assess_skip,
           monitoring_assess_fail_on, monitoring_assess_directory]
    variables:
      monitoring_kubernetes: NAMESPACE or NAMESPACE/NAME of a Prometheus resource, in kubectl's current context. It needs no inventory.
      monitoring_kubernetes_ignore: Workloads that get no alerts, each as NAMESPACE or NAMESPACE/NAME.
      monitoring_hosts: "Host pattern of the Prometheus servers. Default: the group prometheus."
      monitoring_alertmanager_hosts: "Host pattern of the Alertmanagers. Default: the group alertmanager."
      monitoring_watchdog_hosts: "Host pattern of the watchdog. Default: the group watchdog."
      monitoring_canary_hosts: "Host pattern of the Vault canary. Default: the group vault_canary."
  deploy_vault:
    roles: [vault_server]
    also: [vault_key_shares, vault_product, vault_api_addr]
    variables:
      vault_server_group: Another inventory group, such as vault_dr. Set it with -e.
      vault_server_tls_name: Name in this node's certificate, with which other nodes join it. Set it for each host.
  deploy_vault_restore_test:
    roles: [vault_restore_test]
    also: [vault_store]
    variables:
      vault_restore_test_hosts: "Host on which the timer runs. Default: the inventory group `vault_restore_test`."
  deploy_vault_snapshots:
    roles: [vault_snapshot]
    also: [vault_store, vault_rpo]
    variables:
      vault_snapshot_hosts: >-
        Hosts on which the timer runs. Default: the inventory groups `vault` and `vault_site_b`. On a backup host, set vault_snapshot_only_on_leader to false.
      vault_snapshot_kubernetes_manifest: Output path on the controller for the CronJob manifest, if Vault runs on Kubernetes.
  diff_vault_snapshots:
    only_reads: true
    also: [vault_store, vault_secrets_node, vault_secrets_paths, vault_recovery_store, vault_key_shares, vault_binary, vault_lost_window_sources]
    variables:
      vault_diff_old: "A name, a URL, a path, or a time that selects the newest snapshot before it. Default: previous."
      vault_diff_new: "The later snapshot, in the same forms. Default: latest."
      vault_diff_depth: >-
        storage (default) needs no key. objects needs the key shares, and names the changed fields and the KV version 2 secrets in vault_secrets_paths.
        Under auto-unseal without an escrow snapshot, it restores both snapshots with vault_secrets_node.
      vault_diff_intrusion: The period of an intrusion, such as 2026-11-23T12:00Z..2026-11-23T13:00Z. The playbook then lists what is still open.
      vault_diff_stolen_keys: Set to true if the intruder had key shares, or root on a node.
      vault_diff_close: "Rows of the previous run to close, separated by commas: NAME, PATH, PATH#FIELD or #FIELD. In a path, a * matches any text."
      vault_diff_reason: The reason for vault_diff_close, for the record.
      vault_diff_json: Set to true to print all differences as JSON instead of the table.
  dr_drill:
    roles: [dr_drill, vault_recovery]
    also: [vault_store, vault_rpo, vault_key_shares]
  escrow_vault_snapshot:
    also: [vault_key_shares, vault_binary]
    variables:
      vault_escrow_snapshot: Snapshot file or directory on the controller. If it is a directory, the newest intact snapshot is used.
      vault_escrow_stores: >-
        List of stores for the escrow snapshot, such as s3://BUCKET/prod/escrow or a path. Use the folder `escrow` of the store of your snapshots, where the
        backup and the recovery find it. vault_escrow_host connects to these stores.
      vault_escrow_host: >-
        Inventory host with Vault and bubblewrap installed, which reaches the KMS and the stores. Defaults to the controller. If the controller has no sandbox
        and all stores are buckets, it defaults to a host with the agent.
      vault_escrow_must_not_reach: >-
        List of host:port addresses, such as the databases that Vault manages. The playbook fails if vault_escrow_host can reach any of them.
      vault_kubernetes: NAMESPACE/STATEFULSET, if Vault runs in Kubernetes. Without vault_escrow_host, the program and the seal then come from a pod.
      vault_escrow_seal: "Parameters of the source cluster's seal stanza: region, kms_key_id, endpoint, ..."
      vault_escrow_seal_type: "Seal type of the source cluster: awskms, azurekeyvault, gcpckms, static or transit. Defaults to that of the snapshot."
      vault_escrow_seal_credentials: Secret parameters of the seal stanza. Needed only if neither the environment nor the host's identity provides credentials.
      vault_escrow_canaries: KV paths that must be readable in the escrow snapshot without the KMS.
      vault_escrow_binary: Path or name of the Vault binary. Defaults to vault_binary, or else to `vault`, or to `bao` for a snapshot of OpenBao.
      vault_escrow_extra_config: Additional HCL for the ephemeral nodes, such as OpenBao's audit stanzas and KMS plugin.
      vault_escrow_work_directory: >-
        Parent directory for the temporary data of the ephemeral Vault nodes, in which no other user can replace a subdirectory. It needs six times the
        uncompressed snapshot. Defaults to the system's temporary directory.
  fail_back_vault:
    roles: [vault_recovery]
    also: [vault_store, vault_store_credentials, vault_escrow_stores, vault_rpo, vault_key_shares, vault_api_addr, vault_product, vault_failover_confirm,
           vault_failover_lost, vault_failover_command, vault_failover_directory]
  fail_over_vault:
    roles: [vault_recovery]
    also: [vault_store, vault_store_credentials, vault_escrow_stores, vault_rpo, vault_key_shares, vault_api_addr, vault_product, vault_failover_command]
    variables:
      vault_failover_confirm: The answer to the prompt, site-b, for a run without a terminal.
      vault_failover_lost: Unreachable hosts that are lost. The new site blocks them until the failback.
      vault_failover_directory: "Directory on the controller for the journal and the records. Default: vault-failover."
  install_vault_certificates:
    variables:
      vault_server_tls_cert: "File on the controller with a node's certificate and its intermediates. Default: the cluster's own PKI signs one."
      vault_server_tls_key: "File with the private key, which may be encrypted with ansible-vault. Default: the certificate's file."
      vault_server_ca_cert: File with the root of the new certificates, if the kit does not trust it yet.
      vault_recovery_pki_token: "Token with which the cluster's own PKI signs, for a run without a terminal. Default: VAULT_TOKEN or ~/.vault-token."
      vault_recovery_pki_path: "MOUNT/sign/ROLE. Default: the roles that protect_vault has found."
    also: [vault_key_shares, vault_certificate_command]
  list_vault_snapshots:
    only_reads: true
    also: [vault_store, vault_recovery_snapshot, vault_recovery_store]
    variables:
      vault_snapshot_list_limit: "Maximum number of snapshots to list. Default: 35."
      vault_snapshot_list_events: START or START/END, such as 2027-01-04T14:00:00Z. Adds the notable changes of that period to the table.
      vault_snapshot_list_json: Set to true to print JSON with the manifests instead of the table.
  protect_vault:
    roles: [vault_snapshot, vault_restore_test]
    also: [vault_kit_password, vault_store_credentials, vault_key_shares, vault_snapshot_heartbeat, vault_escrow_stores, vault_assess_region,
           vault_assess_seal_region, vault_assess_directory, vault_recovery_rto, vault_api_addr, vault_active_site]
    variables:
      vault_store: "Store for the snapshots: a URL, a dictionary, or a directory on the nodes. Default: the store of the last run."
      vault_rpo: "Accepted loss of data. Below 2m, the nodes archive the Raft log. Default: that of the last run, or 30m."
      vault_protect_state: "With `absent`, remove the agents and the playbook's objects in Vault. The snapshots and the kit stay. Default: present."
      vault_protect_confirm: Name of the cluster, to confirm `absent` or a weaker store without a terminal.
      vault_protect_apply: "In Kubernetes, apply the CronJob, or with false only write its files. Default: ask, and false without a terminal."
      vault_protect_replace_keys: "Replace the password of the recovery kit, the kit key, the `log_key` and all logins. Default: false."
      vault_kit_new_password: With `vault_protect_replace_keys`, the new password of the recovery kit, for a run without a terminal.
      vault_protect_prove_again: "Restore a new snapshot although an earlier one is proven. With a Shamir seal, no schedule does. Default: false."
      vault_protect_test_on_nodes: "With auto-unseal, restore a snapshot every night in a sandbox on a standby node. Default: true."
      vault_protect_save_program: "Upload the server's program and plugins to the store. Default: true."
      vault_kit_store_credentials: >-
        Key with which the kit reads the first store, a list with one for each bucket, or `ask`.
        Default: that of the last run, or the answer to a question.
      vault_kit_directory: "Directory on the controller for the recovery kit. Default: the kit that the run is inside of, or else vault-kit."
      vault_client_addr: "Address of the clients, for the kit. Default: your earlier choice, or else VAULT_ADDR unless that names one of several nodes."
      vault_client_ca_cert: "File with the CA of the clients, for the kit. Default: your earlier choice, or else VAULT_CACERT."
      vault_failover_command: "Command that moves the clients in a takeover or a failover, for the kit. Default: that of the last run."
      vault_certificate_command: "Command that signs the certificate of a new node, for the kit. Default: that of the last run."
      vault_protect_vault: "Connection and login options of the Vault modules. Default: the environment and ~/.vault-token."
      vault_kubernetes: NAMESPACE/STATEFULSET, if Vault runs in Kubernetes. The playbook then writes a CronJob, and needs no inventory.
  prove_log_pipeline:
    only_reads: true
    also: [fluent_bit_primary, fluent_bit_secondary, fluent_bit_kubernetes]
    variables:
      log_pipeline_since: "The start of a period whose lines are accounted for: a duration such as 4h, or a time with its zone."
      log_pipeline_refill: "Whether to send the missing lines of that period. Default: ask, and without a terminal send nothing."
      log_pipeline_retention: "The time for which each backend keeps lines: {primary: 30d}. Default: that in fluent_bit_indices."
      log_pipeline_collect: A new file on the controller. The playbook then only collects the lines of the period from the hosts.
      log_pipeline_search: "Options that differ from the output's, such as a login for reading: {primary: {token: …}}. false leaves a backend out."
      log_pipeline_backends: At least two backends to search instead, each with the [options of a search](log-formats.md#the-options-of-a-search).
      log_pipeline_hosts: "The hosts to check. Default: all."
      log_pipeline_marker_file: "A file on the host that Fluent Bit reads. Default: the journal, or else another input."
      log_pipeline_marker_format: "plain, or cri for a file in /var/log/containers. Default: plain."
      log_pipeline_wait: "Seconds to wait for the line. Default: 30."
      log_pipeline_query_host: "The host that queries the backends. Default: localhost, the controller."
      log_pipeline_nodes: "A label selector for the nodes to check. Default: all."
  prove_vault:
    only_reads: true
    also: [vault_key_shares, vault_recovery_store, vault_recovery_other_stores, vault_escrow_stores, vault_recovery_auth, vault_recovery_canaries,
           vault_secrets_node]
    variables:
      vault_binary: Another server program. The playbook then compares the snapshot under both programs.
      vault_proof_token: Token, for a run without a terminal.
      vault_proof_directory: "Directory for vault-proof.html and vault-proof.json. Default: the working directory."
      vault_kubernetes: NAMESPACE/STATEFULSET, if Vault runs in Kubernetes. The program and the seal then come from a pod.
      vault_store: Snapshot store, for a run without a kit.
  rebuild_vault:
    roles: [vault_server, vault_recovery]
    also: [vault_store, vault_store_credentials, vault_escrow_stores, vault_rpo, vault_key_shares, vault_api_addr, vault_product, vault_binary,
           vault_kit_password, vault_protect_vault, vault_client_addr, vault_client_ca_cert, vault_failover_command, vault_certificate_command]
    variables:
      vault_server_tls_name: Name in this node's certificate, with which other nodes join it. Set it for each host.
      configuration_snapshot: >-
        Name of the configuration snapshot. Default: latest. After an intrusion, choose an earlier one, because the newest can contain the intruder's
        configuration and plugins.
  recover_ca:
    roles: [ca_rotation]
  recover_vault:
    roles: [vault_recovery]
    also: [vault_store, vault_store_credentials, vault_escrow_stores, vault_rpo, vault_key_shares, vault_api_addr, vault_product, vault_binary,
           vault_kubernetes, vault_active_site, vault_client_addr, vault_client_ca_cert, vault_failover_command, vault_certificate_command]
  recover_vault_login:
    also: [vault_recovery_ca_cert, vault_recovery_kubernetes, vault_recovery_tls_server_name, vault_recovery_resolve, vault_key_shares]
    variables:
      vault_login_url: "Address of the leader. Default: VAULT_ADDR."
      vault_kubernetes: NAMESPACE/STATEFULSET, if Vault runs in Kubernetes. It replaces VAULT_ADDR.
      vault_login_role: AppRole that gets a new secret ID.
      vault_login_policies: Policies for a new token that expires after one hour. Alternative to vault_login_role.
      vault_login_cancel: Set to true to cancel a root token generation that is already in progress.
      vault_login_file: "New variables file with the credential. Default: login.json."
  recover_vault_quorum:
    roles: [vault_quorum, vault_recovery]
    also: [vault_rpo, vault_key_shares, vault_kubernetes, vault_api_addr, vault_product, vault_ask_token]
  recover_vault_secrets:
    also: [vault_key_shares, vault_binary, vault_recovery_store, vault_recovery_snapshot]
    variables:
      vault_secrets_paths: "Objects to compare and restore: a list, or one path. A final slash selects a directory, and * matches any text."
      vault_secrets_to: New file on the controller that gets the values. The playbook then contacts no cluster.
      vault_secrets_vault: Connection and login options for the live cluster, as in the Vault modules. By default, VAULT_ADDR and your token.
      vault_kubernetes: NAMESPACE/STATEFULSET, if Vault runs in Kubernetes. The address, the program and the seal then come from a pod.
      vault_ask_token: Set to true to prompt for the token, as a recovery kit does.
      vault_store: Snapshot store, such as s3://BUCKET/prod. In a recovery kit, it replaces the kit's stores. Elsewhere, vault_recovery_store overrides it.
      vault_secrets_node: >-
        Options of the restored node, such as seal_options and restored_role_id: see docs/reference/backup-rules.md. Without a login, the playbook asks for
        key shares.
      vault_secrets_snapshot: latest, previous, a name, a time, a URL or a path. Defaults to the newest snapshot before vault_secrets_since, or to latest.
      vault_secrets_since: Leave out the changes before this time, such as 2026-11-24T14:00:00Z.
      vault_secrets_only_missing: Set to true to restore only deleted objects.
      vault_secrets_old_secrets: Objects that get the snapshot's hidden secret, such as a password, in place of the live one. Paths as above.
      vault_secrets_live_secrets: Objects whose hidden secret was changed on purpose. It stays, and is no open point. Paths as above.
      vault_secrets_allow_other_cluster: Set to true to accept a snapshot of another cluster, or of a copy with another name.
      vault_secrets_max_requests_per_second: "Limit for the live cluster, and for the restored node. Default: 500."
      vault_secrets_host: Host on which the restored node runs. Defaults to the controller, or without a sandbox there, to a host with the agent.
      vault_secrets_directory: "Directory on that host for the comparison, the record and the encrypted copies. Default: ~/vault-secrets-recovery."
      vault_secrets_confirm: The number of objects and the name of the cluster, for a run without a terminal.
      vault_secrets_confirm_grants: Objects that may grant access and are to be restored, for a run without a terminal.
      vault_secrets_copy_password: Password for the copies of replaced content, for a run without a terminal.
  replace_vault_node:
    roles: [vault_recovery]
    also: [vault_store, vault_store_credentials, vault_escrow_stores, vault_rpo, vault_key_shares, vault_api_addr, vault_product, vault_binary,
           vault_certificate_command]
    variables:
      vault_replace_confirm: IDs of the peers to remove, for a run without a terminal. If no peer is lost, the name of the new host.
      vault_server_tls_cert: "File on the controller with the new node's certificate. Default: the cluster's own PKI signs one."
      vault_server_tls_key: "File with its private key. Default: the certificate's file."
  review_lost_window:
    also: [fluent_bit_primary, fluent_bit_secondary, fluent_bit_secrets, fluent_bit_config_directory, log_pipeline_search, vault_server_audit_file]
    variables:
      vault_lost_window_sources: >-
        Files and backends with the audit log, such as [{name: nodes, type: audit_file, url: /root/audit-logs}]. Default: the log backends of the Vault
        nodes, and in a kit also its directory audit-logs.
      vault_lost_window_vault: Connection and login options for the restored cluster, as in the Vault modules. By default, VAULT_ADDR and your token.
      vault_kubernetes: NAMESPACE/STATEFULSET, if Vault runs in Kubernetes. It replaces the address.
      vault_ask_token: Set to true to prompt for a token before a repair, as a recovery kit does.
      vault_lost_window_recovery: >-
        Record of the recovery, or its directory. Default: the newest restore in ./vault-recovery and ./vault-failover, or in vault_recovery_directory and
        vault_failover_directory.
      vault_lost_window_start: Time of the snapshot. With vault_lost_window_end, the playbook needs no record.
      vault_lost_window_end: Time of the recovery.
      vault_lost_window_until: Repeat only the withdrawals before this time, because later ones may be an intruder's. Set "end" if there was no intruder.
      vault_lost_window_exclude_actors: >-
        Do not repeat the withdrawals, or check the deletions and writes, of these display names, entity IDs, roles, addresses or networks.
      vault_lost_window_options: "Further options: protect, checked, overlap, look_back_days, max_requests_per_second. See docs/guides/lost-window.md."
      vault_lost_window_directory: "Directory for the record and its page. Default: ./vault-lost-window."
      vault_lost_window_confirm: The number of planned objects and the name of the cluster, for a run without a terminal.
  rotate_root_ca:
    roles: [ca_rotation]
  schedule_dr_drill:
    roles: [dr_drill]
    variables:
      dr_drill_schedule_hosts: "Hosts on which the timer starts the dry run. Default: the inventory group dr_drill_controller."
      dr_drill_schedule_command: "Command of the dry run: ansible-playbook with its arguments, as a list."
      dr_drill_schedule_on_calendar: "Schedule. Default: Mon *-*-* 06:00."
      dr_drill_schedule_user: "User that runs the command. Default: root."
  snapshot_vault:
    also: [vault_store, vault_recovery_store, vault_kubernetes, vault_recovery_kubernetes, vault_recovery_tls_server_name, vault_recovery_resolve]
    variables:
      vault_snapshot_nodes: >-
        API addresses of the nodes. Default: vault_api_addr of the hosts in the inventory group `vault`, or in the active site. Without an inventory:
        VAULT_ADDR.
      vault_snapshot_ca_cert: "PEM file with the CA certificates of the nodes. Default: VAULT_CACERT."
      vault_snapshot_auth: >-
        Authentication options for the Vault modules, such as auth_method, role_id and secret_id. Default: VAULT_TOKEN or ~/.vault-token. The token needs only
        `read` on sys/storage/raft/snapshot.
      vault_snapshot_dest: Output file or directory on the controller. A missing directory must end with a slash.
      vault_snapshot_max_age: Reuse an existing verified snapshot if it is no older than this number of seconds.
      vault_snapshot_accept_flagged: "Accept a snapshot that has lost more than half of its lasting keys, instead of flagging it. Default: false."
  test_alert_delivery:
    also: [monitoring_ca_cert, monitoring_username, monitoring_password]
    variables:
      monitoring_prometheus: Address of a Prometheus, whose Alertmanagers are tested if the inventory has none.
      monitoring_alertmanager: Addresses of those Alertmanagers, if the addresses in prometheus.yml do not work from here or need the login.
      monitoring_kubernetes: NAMESPACE or NAMESPACE/NAME of a Prometheus resource, in kubectl's current context.
      alert_delivery_confirm: "true skips the question. Default: false."
      alert_delivery_receivers: "Names of the receivers to test. Default: all."
      alert_delivery_skip: Names of the receivers not to test.
      alert_delivery_verify: >-
        Receiver APIs to search for the alert.
        Each has `receiver`, `type` (webhook, pagerduty, opsgenie or jsm), `url`, `token` and `ca_cert`.
      alert_delivery_peer_timeout: "Alertmanager's --cluster.peer-timeout in seconds. Default: 15."
  verify_drill_records:
    only_reads: true
    variables:
      dr_drill_records: "Directory that contains the records. Default: dr-drills."
      dr_drill_known_sha256: >-
        A record hash that you stored elsewhere, such as in the last drill's ticket. Without this hash, the playbook cannot detect that the newest records were
        removed. If the records are also unsigned, it cannot detect that all records were rewritten.
      dr_drill_verify_signature: >-
        Options for the drill_signature module, such as {method: ssh, key: …, allowed_signers: …}. The kit's playbook defaults to the kit's key, unless
        dr_drill_signature is set.
