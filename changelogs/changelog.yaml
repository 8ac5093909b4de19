---
ancestor: null
releases:
  1.0.0:
    changes:
      known_issues:
        - If the KMS key is lost, you can recover only from an escrow snapshot that
          you created before the loss. Recovery keys do not unseal Vault.
        - Snapshots and configuration snapshots are not signed. Protect the store
          with versioning and object lock. ``SECURITY.md`` lists all known risks.
        - The Grafana dashboard was validated against its schema, but never opened
          in Grafana. ``review_lost_window`` was developed against a simulation of
          Loki.
        - The cloud stores and the AWS KMS seal were tested with emulators and S3-compatible
          servers, not with the cloud services.
        - Ubuntu and Vault Enterprise were not tested. RHEL and SUSE were simulated,
          and arm64 was emulated. See ``docs/reference/compatibility.md``.
        - ansible-core 2.22 masks every value of an encrypted ``recovery.yml`` in
          the output, including node addresses. Use 2.19 to 2.21, which the lock file
          installs.
      major_changes:
        - Backups - ``deploy_vault_restore_test`` restores the newest snapshot on
          an isolated node every night.
        - Backups - ``deploy_vault_snapshots`` takes a verified snapshot every night.
          It stores copies in directories, S3, Google Cloud Storage or Azure, optionally
          encrypted with age.
        - Certificates - ``rotate_root_ca`` and ``recover_ca`` replace a root certificate,
          update the trust stores, and verify every endpoint.
        - Drills - ``dr_drill`` injects faults, measures six objectives and can sign
          its record. The report shows auditors the coverage of each quarter.
        - Host detection - ``deploy_host_detection`` scans each host for obvious intrusions
          every five minutes, and sends alerts without a central system.
        - Logs - ``deploy_log_pipeline`` ships every line to two backends and a local
          file with Fluent Bit, and verifies the delivery.
        - Monitoring - ``deploy_monitoring`` sets up two Prometheus servers that monitor
          each other, alert routes, a watchdog and a Vault canary.
        - Recovery - ``recover_vault`` restores a lost cluster on hosts or in Kubernetes.
          Other playbooks recover a lost quorum, a lost login, bare hosts or single
          secrets.
        - Recovery - ``review_lost_window`` lists the changes that a restore has lost,
          and withdraws access that is valid again.
        - Runbooks - each alert and each disaster has a runbook. ``make runbooks``
          creates one PDF of them with your addresses.
        - Servers - ``deploy_vault`` installs and upgrades Vault or OpenBao one node
          at a time, and takes a snapshot before an upgrade.
      release_summary: 'The first release. The collection backs up and recovers Vault
        and OpenBao, monitors your security infrastructure, and proves both in a quarterly
        drill.


        It needs ansible-core 2.19 or newer on the controller, and Python 3.9 or newer
        on the hosts. Start with ``docs/README.md``.

        From this release on, the names of options, return values, metrics and alerts
        are stable. See ``docs/reference/versioning.md``.

        '
    fragments:
      - 1.0.0.yml
    modules:
      - description: Install the agent, :literal:`custodes`\ , as one executable file
        name: agent_install
        namespace: ''
      - description: Run a :literal:`custodes` agent command from a systemd timer
        name: agent_service
        namespace: ''
      - description: Check whether an alert arrived at PagerDuty, Opsgenie, Jira Service
          Management or a webhook
        name: alert_receiver_info
        namespace: ''
      - description: Send an alert to Alertmanager, or resolve it
        name: alertmanager_alert
        namespace: ''
      - description: List the firing alerts in Alertmanager
        name: alertmanager_alert_info
        namespace: ''
      - description: Configure the receivers and routes of a running Alertmanager
        name: alertmanager_config
        namespace: ''
      - description: Test the delivery to every receiver of a running Alertmanager
        name: alertmanager_delivery_test
        namespace: ''
      - description: Check whether a certificate authority issues certificates, and
          from which root
        name: ca_issue_probe
        namespace: ''
      - description: Prepare, activate or retire the root that a certificate authority
          signs with
        name: ca_issuer
        namespace: ''
      - description: List the roots and issuers of a certificate authority, and identify
          the active issuer
        name: ca_issuer_info
        namespace: ''
      - description: Renew cert\-manager Certificates that do not verify with a root
        name: cert_manager_certificate
        namespace: ''
      - description: Pack the configuration, certificates and plugins of a host
        name: configuration_archive
        namespace: ''
      - description: Encrypt and store the configuration of all hosts
        name: configuration_snapshot
        namespace: ''
      - description: Fetch, decrypt and verify the configuration of all hosts
        name: configuration_snapshot_fetch
        namespace: ''
      - description: Stop a service for a drill, and start it again automatically
        name: drill_fault
        namespace: ''
      - description: Record the start, the results and the verdict of one part of
          a drill
        name: drill_part
        namespace: ''
      - description: Keep tamper\-evident records of disaster recovery drills
        name: drill_record
        namespace: ''
      - description: Write a report covering all disaster recovery drills
        name: drill_report
        namespace: ''
      - description: Sign a drill record, or verify the signatures of all records
        name: drill_signature
        namespace: ''
      - description: Configure Fluent Bit to ship every log line to two backends
        name: fluent_bit_config
        namespace: ''
      - description: Report the result of a job to a heartbeat URL
        name: heartbeat_ping
        namespace: ''
      - description: Run a shell command without showing it in Ansible's output
        name: hidden_command
        namespace: ''
      - description: Scan a host for signs of an intruder
        name: host_detection_info
        namespace: ''
      - description: Summarize one batch of a host detection rollout
        name: host_detection_summary
        namespace: ''
      - description: Send an HTTP request and return only the status code
        name: http_request
        namespace: ''
      - description: Fail unless the hosts in a play run tasks in lockstep
        name: linear_strategy
        namespace: ''
      - description: Set up an index for logs in Elasticsearch or OpenSearch
        name: log_index
        namespace: ''
      - description: Log a line with a unique ID
        name: log_marker
        namespace: ''
      - description: Check whether a marker line reached a log backend
        name: log_marker_info
        namespace: ''
      - description: Reload Prometheus if needed, and verify that it has loaded the
          rule files
        name: prometheus_reload
        namespace: ''
      - description: Create a directory without following a link that another user
          controls
        name: safe_directory
        namespace: ''
      - description: Write or remove a file without following a link that another
          user controls
        name: safe_file
        namespace: ''
      - description: Read files without following a link that another user controls
        name: safe_file_info
        namespace: ''
      - description: Verify TLS endpoints and certificate files
        name: tls_endpoint_info
        namespace: ''
      - description: Add root certificates to the trust stores of a host, or remove
          them
        name: trust_store
        namespace: ''
      - description: Publish root certificates to ConfigMaps in Kubernetes
        name: trust_store_configmap
        namespace: ''
      - description: Enable the Vault file audit device
        name: vault_audit_file
        namespace: ''
      - description: Read the state of all nodes of a Vault cluster, and wait for
          a state
        name: vault_cluster_info
        namespace: ''
      - description: Create a Vault snapshot that recovery key shares can unseal without
          a KMS
        name: vault_escrow_snapshot
        namespace: ''
      - description: Generate a Vault root token from key shares
        name: vault_generate_root
        namespace: ''
      - description: Read health, leader, seal and Raft state of a Vault node
        name: vault_health_info
        namespace: ''
      - description: Withdraw the access that a recovery has made valid again
        name: vault_lost_window_repair
        namespace: ''
      - description: List the changes that a recovery has lost, from the audit log
        name: vault_lost_window_review
        namespace: ''
      - description: Initialize a Vault cluster once
        name: vault_operator_init
        namespace: ''
      - description: Query the cluster ID of Vault nodes, from a host without hvac
        name: vault_origin_info
        namespace: ''
      - description: Find and inspect the pods of a Vault cluster
        name: vault_pods_info
        namespace: ''
      - description: Lock the pods of a Vault cluster for a recovery
        name: vault_pods_lock
        namespace: ''
      - description: Create a new Raft cluster from the surviving pods
        name: vault_pods_peers_json
        namespace: ''
      - description: Restart the pods of a Vault cluster one at a time
        name: vault_pods_restart
        namespace: ''
      - description: Check that a Vault cluster has lost its quorum, and plan the
          recovery
        name: vault_quorum_preflight
        namespace: ''
      - description: Delete Vault's Raft data on a host
        name: vault_raft_data_absent
        namespace: ''
      - description: Copy or move Vault's Raft data to a backup directory
        name: vault_raft_data_backup
        namespace: ''
      - description: Read the Raft peers from the data directory of a Vault node
        name: vault_raft_peers_info
        namespace: ''
      - description: Write the new Raft peers of a stopped Vault node to peers.json
        name: vault_raft_peers_json
        namespace: ''
      - description: Replace all data of a Vault cluster with a Raft snapshot
        name: vault_raft_restore
        namespace: ''
      - description: Take a verified Raft snapshot of a Vault cluster
        name: vault_raft_snapshot
        namespace: ''
      - description: Find the newest valid Raft snapshot in a directory
        name: vault_raft_snapshot_find
        namespace: ''
      - description: Verify a Raft snapshot file and read its contents
        name: vault_raft_snapshot_info
        namespace: ''
      - description: Lock a Vault node for one recovery and read its free space
        name: vault_recovery_lock
        namespace: ''
      - description: Create a new credential from key shares
        name: vault_recovery_login
        namespace: ''
      - description: Prove that a restore replaced the data of a cluster
        name: vault_recovery_marker
        namespace: ''
      - description: Check that a node meets the requirements of a snapshot
        name: vault_recovery_node_check
        namespace: ''
      - description: Find the parts of a recovered cluster that do not work
        name: vault_recovery_postcheck
        namespace: ''
      - description: Plan the recovery of a Vault cluster from a snapshot
        name: vault_recovery_preflight
        namespace: ''
      - description: Write the journal and the record of a Vault recovery
        name: vault_recovery_record
        namespace: ''
      - description: Find the risks of restoring a snapshot on these nodes
        name: vault_recovery_risk_info
        namespace: ''
      - description: Verify that secrets can be read from Vault
        name: vault_secret_info
        namespace: ''
      - description: Compare the secrets, policies and roles in a snapshot with the
          live cluster
        name: vault_secrets_compare
        namespace: ''
      - description: Restore single secrets, policies and roles from a snapshot to
          the live cluster
        name: vault_secrets_restore
        namespace: ''
      - description: Validate and write the configuration of a Vault server
        name: vault_server_config
        namespace: ''
      - description: Search a Vault server's log for the reason it does not serve
          requests
        name: vault_server_log_info
        namespace: ''
      - description: Set up least\-privilege Vault access for snapshots
        name: vault_snapshot_access
        namespace: ''
      - description: Store a verified Raft snapshot of Vault in one or more stores
        name: vault_snapshot_backup
        namespace: ''
      - description: List what has changed between two Vault snapshots
        name: vault_snapshot_diff_info
        namespace: ''
      - description: Download the newest valid snapshot from one or more stores
        name: vault_snapshot_fetch
        namespace: ''
      - description: List the snapshots in one or more stores
        name: vault_snapshot_store_info
        namespace: ''
      - description: Make the leader of a Vault cluster step down before a restart
        name: vault_step_down
        namespace: ''
      - description: Revoke a Vault token
        name: vault_token_revoke
        namespace: ''
      - description: Unseal a Vault node with key shares
        name: vault_unseal
        namespace: ''
    plugins:
      filter:
        - description: Render the result of vault\_secrets\_compare as an HTML page
          name: comparison_page
          namespace: null
        - description: Resolve a path relative to the directory in which ansible\-playbook
            was started
          name: controller_path
          namespace: null
        - description: Convert task results to the result of a drill part
          name: drill_result
          namespace: null
        - description: Hide the recognized secrets in a message
          name: hide_secrets
          namespace: null
        - description: List the locations of secrets in a value
          name: inline_secrets
          namespace: null
        - description: Render the review of a lost window as an HTML page
          name: lost_window_page
          namespace: null
        - description: Select the alert rules for one Prometheus server from a file
            with all rules
          name: monitoring_rules
          namespace: null
        - description: Resolve host names on the controller
          name: resolved
          namespace: null
        - description: Replace URLs with their spelling in another list
          name: spelled_as
          namespace: null
        - description: Return the API port and the cluster port of Vault nodes
          name: vault_ports
          namespace: null
    release_date: '2026-12-29'
