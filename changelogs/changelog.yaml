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
      - description: Write a report covering all disaster recovery drills
        name: drill_report
        namespace: ''
      - description: Report the result of a job to a heartbeat URL
        name: heartbeat_ping
        namespace: ''
      - description: Scan a host for signs of an intruder
        name: host_detection_info
        namespace: ''
      - description: Verify TLS endpoints and certificate files
        name: tls_endpoint_info
        namespace: ''
      - description: Add root certificates to the trust stores of a host, or remove
          them
        name: trust_store
        namespace: ''
      - description: Read the state of all nodes of a Vault cluster, and wait for
          a state
        name: vault_cluster_info
        namespace: ''
      - description: Generate a Vault root token from key shares
        name: vault_generate_root
        namespace: ''
      - description: Read health, leader, seal and Raft state of a Vault node
        name: vault_health_info
        namespace: ''
      - description: Initialize a Vault cluster once
        name: vault_operator_init
        namespace: ''
      - description: Restart the pods of a Vault cluster one at a time
        name: vault_pods_restart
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
      - description: Verify that secrets can be read from Vault
        name: vault_secret_info
        namespace: ''
      - description: Store a verified Raft snapshot of Vault in one or more stores
        name: vault_snapshot_backup
        namespace: ''
      - description: Download the newest valid snapshot from one or more stores
        name: vault_snapshot_fetch
        namespace: ''
      - description: List the snapshots in one or more stores
        name: vault_snapshot_store_info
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
  1.1.0:
    changes:
      bugfixes:
        - Messages name the cause if Vault refuses a login because of its source address.
        - Messages name a stray character in a store's prefix or a node's address. A playbook
          stops if Ansible has misread its inventory because of the file's encoding.
        - Google Cloud Storage and Azure stores - an upload continues after a partly
          acknowledged chunk, and HTTP 429 is retried. Versioning or an unlocked retention
          does not count as protection from deletion.
        - Playbooks - relative paths in connection options and in ``VAULT_CACERT``
          are relative to the working directory. A TLS server name can end in a dot.
        - Prompts - they read all lines of a paste, so that no key share or age key
          reaches the shell.
        - S3 stores - two simultaneous writers cannot overwrite each other, if the
          service supports ``If-None-Match``. An upload survives HTTP 500 at its completion.
        - Snapshots - one that was compressed a second time with gzip is restored.
        - Snapshots - the time of a snapshot comes from its manifest or its tar header,
          never from a modification time. If the time is unknown, ``taken_at`` is
          ``null``.
        - The recoveries stop before any change if an address reaches several nodes, or
          if two addresses reach the same node.
        - Vault modules - lists are complete under OpenBao's ``pagination_limit``,
          and ``aws_iam`` signs for the STS endpoint of its ``region``. On Vault Enterprise,
          the CA modules and the checks after a recovery use the active node.
        - With ``hash_behaviour=merge``, an empty dictionary turns off the defaults of
          ``vault_server_telemetry``, ``monitoring_rules_kubernetes_labels``, ``dr_drill_abort_labels``
          and ``dr_drill_alerting_labels``.
        - dr_drill - the recovery time excludes the cleanup after a killed drill,
          ``--check`` runs a rehearsal, and the record is signed even if its metrics
          cannot be computed.
        - host_detection - it does not report programs that the kernel contains or starts,
          such as ``bpfilter_umh`` and ``modprobe``.
        - host_detection - it recognizes a program that a package update has replaced,
          and reports the libraries of a PyInstaller program as one low finding. Held
          events do not fire ``HostDetectionUndelivered``.
        - host_detection, watchdog - Markdown, mentions and HTML in an alert stay
          text in chat services, Opsgenie and Jira Service Management.
        - monitoring_rules - the first installation on Debian raises no alert about
          the targets of the package's configuration.
        - recover_vault - it refuses a malformed login, a missing systemd unit and
          missing root access before it changes a node.
        - recover_vault - the cluster ID decides whether nodes belong to one cluster,
          and a recovered cluster does not keep the name of the temporary one.
        - recover_vault_quorum - every failed run writes a record, and the summary
          has no snapshot and no RPO.
        - review_lost_window - the number of entries does not depend on line ends
          or overlapping copies, and an overloaded log backend is retried.
        - vault_cluster_info - ``wait_for=redundant`` counts neither permanent non-voters
          nor the nodes that autopilot will demote.
        - vault_server, vault_recovery, dr_drill - the start limit of a systemd unit
          does not prevent a restart.
      deprecated_features:
        - Opsgenie shuts down on 2027-04-05, so each role and module warns about such
          a receiver. Use the type ``jsm``.
        - The names of version 0.1.0 for variables, options and drill parts cause
          a warning, but are never removed. ``docs/reference/upgrading.md`` lists
          their successors.
        - disk_space_info - use the fact ``ansible_facts.mounts``. The module keeps
          working.
        - drill_told - use the filter ``drill_result``. The earlier name keeps working.
        - vault_raft_data_aside - use ``vault_raft_data_backup``. The earlier name
          keeps working.
      major_changes:
        - Escrow - an escrow snapshot also opens all later snapshots, so the loss
          of the KMS key costs no more data than another recovery. The alert ``VaultEscrowOutdated``
          fires when the cluster needs a new one.
        - Recovery kit - one directory with the variables, the playbooks and the runbooks
          recovers the cluster from any machine with the Python packages. ``custodes
          snapshot --recovery-kit`` and its kits keep working.
        - Second site - ``deploy_vault`` sets up a standby on the inventory group
          ``vault_site_b``, and ``fail_over_vault`` and ``fail_back_vault`` move the
          cluster between the sites. Backups, recoveries and the assessment follow
          the active site. The alert ``VaultStandbySiteLagging`` and the optional
          drill part ``failover`` test the standby.
        - assess_vault - the new playbook shows which of seven disasters a cluster would
          survive, and reports vulnerable versions and PKI deadlines. It only reads, and
          needs no inventory.
        - protect_vault - the new playbook creates the canary and the logins, schedules
          snapshots, restores the first one on an isolated node, and writes a recovery
          kit. With auto-unseal, it also schedules a nightly restore test on a standby
          node, and makes an escrow snapshot.
        - prove_vault - the new playbook tests the recovery kit and each key share
          on isolated nodes. With ``vault_binary``, it shows what an upgrade or another
          product would break.
      minor_changes:
        - Agent - the roles check that a service can read its certificates, key and
          token file before they install it.
        - Backups - ``vault_rpo`` sets the schedule, a default retention, the threshold
          of ``VaultSnapshotStale`` and the objective of a recovery. It never shortens
          an installed retention. ``retention`` accepts ``hourly`` and ``keep_before``.
        - Backups - a run warns if a copy's KMS key belongs to another account than
          the bucket. ``vault_snapshot_store_info`` checks the bucket's default encryption.
        - Backups - the number of requests for manifests does not grow with the store,
          and a run deletes at most 500 snapshots from each store.
        - Backups - the retention deletes and counts only the snapshots that this collection
          took from the same cluster.
        - Backups - they work if the ``api_addr`` of every node is a load balancer,
          and with a token that has one use.
        - Documentation - ``custodes_docs_url`` sets the address of the manual in alerts,
          the dashboard and systemd units.
        - HTTP - requests to Prometheus, Alertmanager, receivers, log backends and
          step-ca have the user agent ``custodes``, and accept at most 32 KiB of response
          headers.
        - Input - key shares can be the output of ``operator init``. An address can
          end in ``/ui`` or ``/v1``, a canary can be an API path, and a file can have
          a byte order mark. Time spans accept durations such as ``15m``. See ``docs/reference/input.md``.
        - Stored files - journals, records, manifests, locks and states have a format
          version. A file with a newer version is reported, and is never reset or
          pruned.
        - Stores - a store can be a URL (``s3://``, ``gs://``, ``az://``) or a path,
          and a single store needs no list. The playbooks also accept the URL of a
          snapshot.
        - Stores - listings, recoveries and restore tests find the snapshots of other
          tools, also with the extension ``.snapshot`` or ``.gz``, and in folders
          that are named by a date.
        - Vault modules - ``cert_auth_public_key`` and ``cert_auth_private_key`` send
          a client certificate on every connection.
        - Vault modules - every path, mount and user name is percent-encoded.
        - Version 0.1.0 - its variables, options, results, playbook file names, records
          and state files work, and an upgrade replaces its systemd units.
        - '``vault_store``, ``vault_key_shares``, ``VAULT_ADDR`` and ``VAULT_CACERT``
          are the defaults of every playbook that needs such a value. The other names
          keep working, and win.'
        - alert_receiver_info, alertmanager_delivery_test - they accept ``EMAIL:TOKEN``
          for Jira Service Management.
        - alertmanager_config - PagerDuty gets the severity, and Opsgenie and Jira
          Service Management get the priority. Two Prometheus replicas cause one page,
          and the alert ``InfoInhibitor`` of kube-prometheus is discarded.
        - alertmanager_config - labels and annotations are escaped for Slack, Opsgenie
          and Jira Service Management.
        - deploy_vault, recover_vault, vault_restore_test - they report a mount whose
          plugin is missing.
        - dr_drill - the role reports all invalid settings together. The Vault part
          ignores ``vault_recovery_nodes``, so a drill can use the variables of a
          recovery.
        - fluent_bit - AlmaLinux, CentOS and Amazon Linux use their own package repository.
        - fluent_bit - ``path`` and ``exclude`` take lists, and the ``index`` of an
          OpenSearch output can contain a date. An option without effect causes a
          warning.
        - fluent_bit - the role warns before it replaces a running pipeline, keeps
          the previous unit, and fails if a drop-in runs another configuration.
        - host_detection - allow a process or a listener by its ``script`` or its
          systemd ``unit``. Findings show both values.
        - host_detection - critical findings are sent even while the log store is ready.
        - monitoring_rules - on a new server, ``HostDetectionBlindSpots`` is named ``HostDetectionBlind``.
          Overrides and routes accept both names.
        - monitoring_rules - the role warns if Prometheus lacks the targets or the
          series that the rules read.
        - recover_vault - if all nodes are empty inventory hosts, it stops all but one,
          restores there, and lets the others join, so that no standby serves old data.
        - recover_vault - in a versioned S3 bucket, it uses the newest intact version
          of a deleted or overwritten snapshot, and reports the tampering.
        - recover_vault - it refuses to choose ``latest`` among the snapshots of several
          clusters.
        - recover_vault - leases that are not known to expire cause only a warning.
          For the other leases, the playbook asks on a terminal.
        - recover_vault - the journal has format 2, which 1.0.0 cannot read.
        - recover_vault - the same command finishes a recovery after the controller or
          a node was killed.
        - recover_vault - with auto-unseal, the server checks the snapshot with its
          seal. The playbook forces the restore only if that check is impossible.
        - recover_vault - without a kit, an inventory and ``vault_store`` are enough.
        - recover_vault, recover_vault_quorum - the key share holders can take turns
          at the prompt. The table of steps is in the record instead of on the terminal.
        - recover_vault_quorum - on OpenBao, the permanent non-voters that it promotes
          stay voters.
        - review_lost_window - it reads audit logs from archives, from ``journalctl``,
          Docker and CRI, and from the exports of log stores, also in UTF-16. It reports
          the entries that it cannot read.
        - vault_escrow_snapshot - the ephemeral nodes run in a sandbox if the host
          has bubblewrap and namespaces.
        - vault_snapshot - the backup exports the deadlines of Vault's PKI issuers and
          CRLs, for the alerts ``VaultPkiIssuerExpiring``, ``VaultPkiCrlExpiring`` and
          ``VaultPkiNotSeen``.
      release_summary: 'Four playbooks now cover an existing cluster: assess it, protect
        it, prove the backup, and recover it from a kit. A second site can take over
        when

        the first one is lost.


        Your playbooks, variables and stored data keep working. ``docs/reference/upgrading.md``
        lists the changes that need an action.

        '
      security_fixes:
        - An escrow snapshot and the recovery key shares of its day open all later
          snapshots, also after a rekey of the recovery keys. If such shares were
          ever compromised, replace the root key as ``docs/guides/backups.md`` describes.
        - fluent_bit - a list, a file name or a directory in ``exclude`` excluded
          nothing, so those files were shipped. Check your backends for their lines.
        - fluent_bit - a parsed line can no longer name another host as its sender.
          Its own key ``hostname`` becomes ``untrusted_hostname``.
    fragments:
      - 1.1.0-actions.yml
      - 1.1.0-features.yml
      - 1.1.0-fixes.yml
      - detection-scripts.yml
      - hosts-with-a-past.yml
      - one-name.yml
      - true-causes.yml
      - vault-pki-deadlines.yml
    modules:
      - description: Assess which disasters a cluster would survive
        name: vault_assessment_info
        namespace: ''
    plugins:
      filter:
        - description: Resolve the paths in connection options like the filter controller\_path
          name: controller_connection
          namespace: null
        - description: Make the kubeconfig in the options of a StatefulSet absolute
          name: controller_kubeconfig
          namespace: null
        - description: Read the state of the DR cluster that a drill has saved
          name: drill_cluster_state
          namespace: null
        - description: Return the options of the fault of a drill part
          name: drill_fault_options
          namespace: null
        - description: Replace earlier names of drill parts with today's names
          name: drill_part_names
          namespace: null
        - description: Convert a time span such as 15m to a number
          name: duration
          namespace: null
        - description: Decode a file that has a byte order mark or is in UTF\-16
          name: file_text
          namespace: null
        - description: Read key shares from a list, a line, or the output of operator
            init
          name: key_shares
          namespace: null
        - description: Remove the path of a web page or an API endpoint from an address
          name: server_address
          namespace: null
        - description: Interpret the site record of a host
          name: site_state
          namespace: null
        - description: Derive the schedule and the retention of snapshots from a recovery
            point objective
          name: snapshot_plan
          namespace: null
        - description: Find the stores and the name of a snapshot
          name: snapshot_source
          namespace: null
        - description: Convert snapshot stores to a list of dictionaries
          name: stores
          namespace: null
        - description: Return the address of a guide for a systemd unit
          name: unit_documentation
          namespace: null
        - description: Replace the login in the options of a Vault module by a token
          name: with_token
          namespace: null
      lookup:
        - description: Read a renamed variable by its earlier name
          name: renamed
          namespace: null
    release_date: '2026-12-30'
