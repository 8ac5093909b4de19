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
        - Google Cloud Storage and Azure stores - an upload continues after a partly
          acknowledged chunk, and HTTP 429 is retried. Versioning or an unlocked retention
          does not count as protection from deletion.
        - Messages name a stray character in a store's prefix or a node's address.
          A playbook stops if Ansible has misread its inventory because of the file's
          encoding.
        - Messages name the cause if Vault refuses a login because of its source address.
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
        - The recoveries stop before any change if an address reaches several nodes,
          or if two addresses reach the same node.
        - Vault modules - lists are complete under OpenBao's ``pagination_limit``,
          and ``aws_iam`` signs for the STS endpoint of its ``region``. On Vault Enterprise,
          the CA modules and the checks after a recovery use the active node.
        - With ``hash_behaviour=merge``, an empty dictionary turns off the defaults
          of ``vault_server_telemetry``, ``monitoring_rules_kubernetes_labels``, ``dr_drill_abort_labels``
          and ``dr_drill_alerting_labels``.
        - dr_drill - the recovery time excludes the cleanup after a killed drill,
          ``--check`` runs a rehearsal, and the record is signed even if its metrics
          cannot be computed.
        - host_detection - it does not report programs that the kernel contains or
          starts, such as ``bpfilter_umh`` and ``modprobe``.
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
        - assess_vault - the new playbook shows which of seven disasters a cluster
          would survive, and reports vulnerable versions and PKI deadlines. It only
          reads, and needs no inventory.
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
        - Backups - the retention deletes and counts only the snapshots that this
          collection took from the same cluster.
        - Backups - they work if the ``api_addr`` of every node is a load balancer,
          and with a token that has one use.
        - Documentation - ``custodes_docs_url`` sets the address of the manual in
          alerts, the dashboard and systemd units.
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
        - host_detection - critical findings are sent even while the log store is
          ready.
        - monitoring_rules - on a new server, ``HostDetectionBlindSpots`` is named
          ``HostDetectionBlind``. Overrides and routes accept both names.
        - monitoring_rules - the role warns if Prometheus lacks the targets or the
          series that the rules read.
        - recover_vault - if all nodes are empty inventory hosts, it stops all but
          one, restores there, and lets the others join, so that no standby serves
          old data.
        - recover_vault - in a versioned S3 bucket, it uses the newest intact version
          of a deleted or overwritten snapshot, and reports the tampering.
        - recover_vault - it refuses to choose ``latest`` among the snapshots of several
          clusters.
        - recover_vault - leases that are not known to expire cause only a warning.
          For the other leases, the playbook asks on a terminal.
        - recover_vault - the journal has format 2, which 1.0.0 cannot read.
        - recover_vault - the same command finishes a recovery after the controller
          or a node was killed.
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
        - vault_snapshot - the backup exports the deadlines of Vault's PKI issuers
          and CRLs, for the alerts ``VaultPkiIssuerExpiring``, ``VaultPkiCrlExpiring``
          and ``VaultPkiNotSeen``.
      release_summary: "Four playbooks now cover an existing cluster: assess it, protect\
        \ it, prove the backup, and recover it from a\nkit. A second site can take\
        \ over when the first one is lost.\n\nYour playbooks, variables and stored\
        \ data keep working. The upgrade steps below list the changes that need an\n\
        action.\n\n**Upgrade steps for backups**\n\n- If your inventory has a group\
        \ ``vault_site_b``, rename it, unless it is the second site.\n- If you use\
        \ auto-unseal, and the group ``vault_restore_test`` has no host, ``protect_vault``\
        \ schedules the\n  restore test on the nodes. To prevent this, set ``vault_protect_test_on_nodes:\
        \ false``.\n- If you have an escrow snapshot, enter the recovery key shares\
        \ when ``protect_vault`` asks. Only a new escrow\n  snapshot lets the backup\
        \ notice a change of the root key.\n- If the key shares of an escrow snapshot\
        \ were ever compromised, replace the root key, because that snapshot\n  opens\
        \ all later ones. ``docs/guides/backups.md#if-key-shares-are-compromised``\
        \ has the steps.\n- If your kit has no ``group_vars/all/cluster.yml``, the\
        \ update moves the variables that are not secret from\n  ``kit.yml`` to that\
        \ file, and 1.0.0 can no longer update the kit. In your commands, replace\
        \ ``-e @group_vars/all/kit.yml`` with ``-i inventory.yml``.\n- If your store\
        \ is in S3, attach the IAM policy that ``protect_vault`` prints. A recovery\
        \ needs\n  ``s3:ListBucketVersions`` and ``s3:GetObjectVersion`` to read a\
        \ deleted snapshot.\n- If several clusters share a prefix, give each its own,\
        \ because a recovery refuses to choose ``latest`` among\n  them.\n- If a store\
        \ has snapshots of other programs or clusters, or without a manifest, delete\
        \ them yourself. The\n  retention no longer does.\n- If you use the role ``vault_snapshot``\
        \ with a policy of your own, add the reads for the PKI mounts, or\n  ``VaultPkiNotSeen``\
        \ fires. ``protect_vault`` and the role update their own policy.\n- If you\
        \ set ``vault_store``, and use the role ``vault_snapshot`` with its default\
        \ directory, on a new host,\n  the role now writes to ``vault_store``. To\
        \ prevent this, set ``vault_snapshot_destinations``.\n- If the cluster has\
        \ a mount whose plugin is missing, ``deploy_vault`` fails after a restart.\
        \ Disable the\n  mount, or set ``vault_server_accept_dead_mounts: true``.\
        \ A restore test also fails if it runs another\n  version that lacks the plugin.\n\
        \n**Upgrade steps for recoveries**\n\n- If your server has no systemd unit\
        \ ``vault`` or ``openbao``, set ``vault_recovery_stop_command`` and\n  ``vault_recovery_start_command``.\
        \ Otherwise, ``recover_vault`` cannot restore on one node, and restores on\n\
        \  all.\n- If you set ``vault_recovery_target_token``, add ``update`` on ``sys/storage/raft/snapshot``.\
        \ Otherwise, the\n  playbook forces the restore, and warns.\n- If OpenBao\
        \ has permanent non-voters, give the login of a quorum recovery ``update``\
        \ on\n  ``sys/storage/raft/promote``.\n- If your snapshots have leases, but\
        \ no manifest, read \"Leases have expired\" in\n  ``docs/runbooks/disasters/vault-restore-problems.md``\
        \ now. A recovery only warns if it cannot tell that a\n  lease has expired.\n\
        - If the address of a node is a load balancer, set ``vault_api_addr`` to the\
        \ node itself. A recovery stops if\n  an address reaches several nodes.\n\
        - If you set ``vault_store``, and have a second site of Vault, a failover\
        \ prefers a newer snapshot in that\n  store to an outdated staged one. For\
        \ an unattended failover from an encrypted store, set\n  ``vault_recovery_age_identity``.\n\
        - If a recovery is unfinished, it resumes after the upgrade. Finish it before\
        \ you downgrade, because its\n  ``journal.json`` then has format 2.\n- If\
        \ your playbook imports task files of the role ``vault_recovery``, import\n\
        \  ``custodes.security_dr.recover_vault`` instead, and read ``vault_recovery_result``.\
        \ The task files are not\n  public, and have changed.\n- If you have percent-encoded\
        \ a Vault path, or appended a query, write the plain name.\n- If the path\
        \ prefix of a reverse proxy ends in ``/ui`` or ``/v1``, choose another prefix,\
        \ because the\n  collection removes that ending from an address.\n\n**Upgrade\
        \ steps for alerts and logs**\n\n- If ``host_detection_delivery`` has no ``when``,\
        \ critical findings are now sent even while the log store is\n  ready. To\
        \ hold them, set ``when: degraded``.\n- If you redefine ``__subject`` for\
        \ Slack, Opsgenie or Jira Service Management, redefine the receiver's own\n\
        \  template instead, such as ``slack.default.title``.\n- If a Prometheus server\
        \ has the alert ``HostDetectionBlindSpots``, it keeps that name, but a new\
        \ server or\n  Kubernetes manifest gets ``HostDetectionBlind``. Both servers\
        \ of a pair need the same name, so set\n  ``monitoring_rules_overrides: {HostDetectionBlindSpots:\
        \ {}}``. Routes in ``alertmanager_routes_config``\n  match both names.\n-\
        \ If ``exclude`` of a Fluent Bit input is a list, a file name or a directory,\
        \ it excluded nothing. Check your\n  backends for the lines of those files.\n\
        - If your queries read a key ``hostname`` that a log line itself contains,\
        \ read ``untrusted_hostname``.\n  ``hostname`` now always names the sender.\n\
        - If a systemd drop-in starts Fluent Bit with another configuration, remove\
        \ it, or the role fails.\n- If you mirror Fluent Bit's packages for AlmaLinux,\
        \ CentOS or Amazon Linux, add the directory of that\n  distribution to the\
        \ mirror.\n\n**Further upgrade steps from 0.1.0**\n\n- A host of that version\
        \ has the timer ``degraded-detection.timer`` or ``vault-snapshot.timer``.\
        \ The other\n  steps of this release apply, too.\n- The systemd units ``degraded-detection``,\
        \ ``vault-snapshot`` and ``dr-drill-rehearsal`` are replaced by\n  ``custodes-detection``,\
        \ ``custodes-snapshot`` and ``custodes-drill-rehearsal``. Change your own\
        \ scripts and\n  ``dr_drill_host_detection_command`` if they name a unit.\n\
        - The first scan of host detection adopts the accounts and files that the\
        \ old baseline lacks, and reports\n  ``baseline.incomplete``.\n- A host with\
        \ Fluent Bit keeps ``/var/log/fluent-bit-buffer`` and queues of 5 GB, unless\
        \ you set other values.\n  That needs about 17 GB of disk. With less, the\
        \ role changes nothing until you set\n  ``fluent_bit_queue_max_bytes``. A\
        \ ConfigMap keeps its values if the earlier manifest is still at its path.\n\
        - A list in ``vault_snapshot_requirements`` is installed without hash checks.\
        \ If you use\n  ``vault_snapshot_wheels`` with the default lock file, download\
        \ the wheels again.\n- Drill records stay unchanged, and the next drill continues\
        \ their chain. New records have the keys ``parts``,\n  ``started_at`` and\
        \ ``finished_at``, so a script that reads the files must accept both layouts\
        \ of\n  ``docs/reference/schemas/drill-record.schema.json``.\n- If a drill\
        \ was killed after its Vault restore, the next drill cannot identify the restored\
        \ copy. It fails\n  the Vault part, and names the data to delete.\n- An interrupted\
        \ recovery resumes. Its restore has no marker, so the record says that it\
        \ was not fully\n  checked.\n- ``aside-TIME`` directories on a node are backups\
        \ of Raft data, like ``custodes-backup-TIME``.\n- The ``rule`` of a new finding\
        \ is ``heartbeat.missing`` instead of ``heartbeat.silent``, ``state.damaged``\n\
        \  instead of ``memory.damaged``, ``state.full`` instead of ``memory.full``,\
        \ and ``scan.blind_spot`` instead of\n  ``scan.blind``. Change the filters\
        \ and silences that match these values.\n- The label ``part`` of the alert\
        \ ``DrillOverdue`` is ``monitoring`` instead of ``watchers``. The label\n\
        \  ``name`` of Fluent Bit's metrics for the local file is ``local`` instead\
        \ of ``buffer``. Change the filters\n  and silences that match these values.\n\
        - If a store is unreachable, ``vault_snapshot_fetch`` returns ``unreachable_stores``\
        \ instead of\n  ``unreachable``, which made Ansible end the play.\n- The roles\
        \ refuse some unsafe settings that 0.1.0 accepted, in Alertmanager's configuration,\
        \ alert labels and\n  trust bundles. Each refusal changes nothing, and names\
        \ the remedy.\n"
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
  1.2.0:
    changes:
      bugfixes:
        - A failed restore test or ``prove_vault`` ends an earlier proof, in every
          playbook and in the timer of the restore test.
        - A restored copy that backs up to the prefix of its original no longer counts
          as the same cluster. Its snapshots do not flag or skip the original's backup,
          retention keeps the two apart, and ``latest`` is refused with both names.
          If a recovered cluster has other nodes and another ``cluster_name``, run
          its backup once with ``--accept-flagged``.
        - Accept an intermediate as the trusted CA, and on Python 3.13, a CA without
          a key usage.
        - All roles and playbooks accept ``Vault`` and ``OpenBao`` in ``vault_product``,
          as the inventory of a kit has them.
        - An empty ``vault_rpo``, ``vault_store``, ``vault_key_shares``, ``vault_protect_test_on_nodes``
          or ``vault_assess_*`` variable gets its default. ``protect_vault`` no longer
          schedules only nightly snapshots for an empty string in ``vault_rpo``.
        - An isolated node uses the operator's AWS profile and proxy, and reaches
          the KMS at a FIPS endpoint and in the European Sovereign Cloud.
        - Apply Go's proxy rules to Vault and to the seal of a restored node. ``NO_PROXY``
          accepts networks and ``*.domain``, upper case variables win, and loopback
          addresses ignore ``HTTPS_PROXY``.
        - Configuration snapshots omit and report a server configuration that cannot
          be parsed, because it may contain the seal key.
        - Do not read the proxy settings of macOS, which can kill an Ansible worker.
        - Find ``vault`` and ``bao`` in ``/usr/local/bin`` if sudo removes that directory
          from ``PATH``.
        - Find the system's CA bundle on Enterprise Linux 10.
        - If ``--limit`` has commas and lacks ``localhost``, the error suggests a
          limit that Ansible accepts.
        - Installing a package no longer lets Ubuntu's needrestart restart Vault or
          another service.
        - S3 - do not repeat the completion of a multipart upload after a conflict.
        - S3 stores - without ``server_side_encryption``, an upload to a service that
          refuses ``aws:kms`` uses another encryption and warns, instead of failing.
        - The Raft peers and votes of a node come from the newest transaction in ``vault.db``
          that has a valid checksum.
        - The collection reads a server's configuration with a parser for HCL and
          JSON. It no longer misses the seal or a setting because of a label without
          quotes, a quoted key, an escape, a heredoc, the alias ``backend`` or a relative
          ``-config`` path. It reports a file that it cannot read.
        - The controller's lock file selects a version of ``cryptography`` that has
          a wheel for Intel Macs.
        - The message about a missing sandbox includes the error, and names AppArmor's
          restriction of user namespaces if it is on.
        - The playbooks ask no questions under ansible-runner, which AWX and Automation
          Controller use. A question waited until the job timed out.
        - The recoveries and the failover wait for a rate limit quota. They no longer
          use it up while nodes join, or report a rate-limited node as down.
        - The restore test compares the numbers of secrets with the last test on any
          host.
        - With a strict umask, the new parents of the agent's directories no longer
          lock out node_exporter.
        - alert_receiver_info - find an alert in PagerDuty, Opsgenie and Jira Service
          Management even if its title lacks the marker.
        - alertmanager_routes - an imported configuration, whose ``route`` has a top-level
          ``receiver``, no longer pages twice. Your alerts take only your routes,
          and the collection's alerts take the role's routes. If you relied on both,
          add the missing receivers to your routes or to the role's lists.
        - assess_vault - ``node_lost`` fails on PebbleDB.
        - assess_vault - a proxy no longer hides that a directory is on a node.
        - assess_vault - an archived snapshot is no missing permission, and the escrow
          folder is not called another store.
        - back_up_configuration - removes its temporary archives from all hosts after
          a failed upload.
        - ca_issuer - a root is not retired while an intermediate below it can issue
          in any mount. Without ``read`` on ``sys/mounts``, it warns that it cannot
          search the other mounts.
        - dr_drill - ``--check`` fails if a part fails.
        - dr_drill - the final error no longer repeats the open findings of earlier
          drills as its cause.
        - fluent_bit - ``uri`` sets the subpath of an ``opensearch`` or ``es`` output.
          Remove a ``uri`` that you have set by mistake.
        - fluent_bit - refuse a secret that Fluent Bit would change, such as a password
          with ``${...}``. For a manifest, warn of an unknown variable in a setting.
        - fluent_bit - the error for an unknown type of input or output names the
          type, and not one of its options.
        - protect_vault - ``vault_store_credentials=ask`` asks once for each store,
          not once for each node.
        - protect_vault - a run without the CronJob's earlier manifest no longer resets
          ``keep_before``.
        - protect_vault - find the bucket's region and an existing escrow snapshot
          if only the nodes can read the store.
        - protect_vault - inside a kit, update that kit instead of writing another
          one into it. ``VAULT_CACERT`` and the settings of the running servers win
          over those of the kit, and the objective stays.
        - protect_vault - replace an escrow snapshot that is damaged, or that has
          failed in ``prove_vault``.
        - protect_vault - show why an SSH login failed.
        - protect_vault - stop before the first change if a mount is below ``custodes/``
          or ``auth/custodes/``, or if a namespace has the name ``custodes``.
        - protect_vault - the kit no longer stores the path in ``KUBECONFIG``, which
          overrode that variable during a recovery.
        - protect_vault - under ansible-runner, require a ``vault_kit_directory``
          that outlasts the job. AWX deleted the recovery kit with the job.
        - protect_vault - update apt's lists if bubblewrap cannot be installed, and
          report the package manager's error.
        - protect_vault, assess_vault - the region ``us-east-1`` of an S3 server outside
          of AWS no longer counts as a site.
        - protect_vault, vault_snapshot - stop before the first change if systemd
          is too old to pass the agent its secrets, as on RHEL 8.
        - prove_vault - compare the rights that templated policies give to each entity.
          Vault 2.0 and OpenBao 2.7 refuse values such as ``ops+ci``.
        - prove_vault - start the new program with the configuration of each node.
          A missing ``disable_mlock``, or any other setting that stops the program,
          now breaks the upgrade. If a node's configuration cannot be read, the verdict
          is ``unknown`` instead of ``safe``.
        - prove_vault - use the recovery's stores, namespace and choice of the snapshot
          and of the escrow snapshot.
        - recover_vault - after a recovery from an earlier snapshot, the next backup
          on the nodes is no longer flagged.
        - recover_vault - if a hardened unit makes a missing audit log directory read-only,
          the first error names both remedies. A failed run reports created directories.
        - recover_vault - pods with TLS and without ``retry_join`` join although the
          certificate lacks their IP addresses.
        - recover_vault - use ``vault_recovery_resolve`` to find the address of a
          host that has no ``vault_api_addr``.
        - recover_vault - with auto-unseal, restart the pods if the first one would
          keep the name of the temporary cluster.
        - recover_vault_quorum, vault_raft_promote - repeat a promotion that OpenBao
          has accepted and then lost. The node stayed a permanent non-voter.
        - recover_vault_secrets, prove_vault and the restore test - the isolated node
          serves requests if its only audit device is a socket that no manifest lists,
          or a file below ``/usr``. If the node cannot get the device's target, the
          error names that target.
        - recovery kit - the playbooks use ``vault_store`` and ``vault_store_credentials``.
          If the bucket refuses the key, they try exported keys, and then ask.
        - rotate_root_ca - ``--check`` finds an intermediate in place of the old root,
          a wrong lifetime, missing permissions, roles and task files, unreachable
          hosts and endpoints, a missing ``openssl``, a probe name that its role does
          not allow, and a retirement that would be refused.
        - vault_pods_restart - with ``OrderedReady``, do not delete a pod that Kubernetes
          would not create again because a previous pod is not ready.
        - vault_recovery_kit - keep the SSH options of ``ansible.cfg`` and of the
          environment, such as a ``ProxyJump``, and the ``ansible_aws_ssm_*`` variables
          that are not secret. Run ``protect_vault`` to update an existing kit.
        - vault_recovery_kit - write ``vault_product`` in lowercase, as ``deploy_vault``
          expects it.
        - vault_server - do not report a failure of ``systemd-run`` as an invalid
          configuration.
        - vault_server role - the protection of the static seal key and of audit stanzas
          works with every spelling of the installed configuration, and with a key
          in ``BAO_STATIC_SEAL_CURRENT_KEY``. The role stops if it cannot parse the
          installed file.
        - vault_snapshot_fetch, vault_raft_snapshot_find - refuse to choose between
          the snapshots of two clusters, as a recovery does.
      major_changes:
        - protect_vault - a ``vault_rpo`` below two minutes archives the Raft log
          between the snapshots. A recovery then loses only seconds, and a time in
          ``vault_recovery_snapshot`` gives the state at that second.
        - recover_vault - in a kit, one command recovers a cluster onto blank hosts
          with any names. It installs the saved servers, provides their certificates,
          and restores the snapshot. If you confirm a takeover, it also restarts the
          backups and updates the kit.
      minor_changes:
        - A recovery kit works as the project of an AWX job, with the inventory of
          AWX.
        - The backup's heartbeat also reports a restore test that has failed twice
          in a row, or that has stopped.
        - The collection declares the OpenSSH client to ansible-builder, and the example
          of an execution environment installs ``kubectl``.
        - The collection runs on ansible-core 2.16 and newer, which includes the version
          of Automation Platform 2.5. With an older version, a playbook stops with
          one sentence.
        - The environment variable ``CUSTODES_PROMPTS`` turns the questions of all
          playbooks off (``false``) or on (``true``).
        - The finding ``kit_outdated``, the metric ``vault_snapshot_kit_outdated``
          and the alert ``VaultKitOutdated`` report that the version or the nodes
          have changed since the kit was written.
        - Under ansible-runner, a recovery or a failover warns before its first change
          if its journal may be deleted with the job.
        - Vault modules and playbooks - read ``VAULT_CAPATH``, ``VAULT_CACERT_BYTES``,
          ``VAULT_CLIENT_CERT``, ``VAULT_CLIENT_KEY``, ``VAULT_PROXY_ADDR``, ``VAULT_AGENT_ADDR``,
          ``SSL_CERT_FILE``, ``SSL_CERT_DIR``, ``BAO_TOKEN_PATH`` and token helpers.
          An error names the variables of the command ``vault`` that are not supported.
        - assess_vault - finds the stores of a protected cluster in its kit or on
          its hosts. In a kit, it also uses the kit's address and logins.
        - assess_vault - for pods, report a missing ``retry_join`` and a StatefulSet
          that a recovery would refuse, and print commands that fit pods.
        - assess_vault - the finding ``seal_key_rotated`` reports snapshots that still
          need a previous version of the seal key.
        - assess_vault - the row ``cluster_lost`` says whether the kit can rebuild
          the machines.
        - assess_vault, protect_vault, recover_vault, recover_vault_quorum - if the
          controller cannot connect to a node's API, go through the SSH connection
          of its host.
        - ca_issuer - the option ``old_root`` gives a new root the limits of a lost
          root.
        - deploy_log_pipeline - ``--check`` reports a missing Fluent Bit, a port in
          use, an unreachable output, a failing search and an unusable marker file.
        - dr_drill - ``ansible-playbook dr-drill.yml`` in a recovery kit runs a drill
          without a setting. Without the group ``vault_dr``, it restores on one isolated
          node. Each other part joins when it is configured.
        - dr_drill - a recovery kit signs the records with its own key unless ``dr_drill_signature``
          is set, and ``verify-drill-records.yml`` verifies them.
        - dr_drill - only a part that stops something needs the confirmation and the
          window. The operator defaults to the user.
        - dr_drill - the alerting part needs only ``dr_drill_alertmanagers``. Without
          a receiver to query, the alert counts as accepted, not as delivered.
        - dr_drill - the logs part holds its fault for ``dr_drill_logs_outage``, 75
          seconds by default, so a shipper with few retries fails it. The wait for
          the backlog grows by three times that value. A rehearsal reports such outputs
          of ``fluent-bit.service`` as a finding.
        - dr_drill role - the record and the report name ``dr_drill_approver`` and
          ``dr_drill_participants``.
        - dr_drill role - the report judges the loss of data against ``vault_rpo``,
          and counts each quarter's restore tests. Retention keeps these numbers.
        - dr_drill role - the report, ``verify_drill_records`` and the metric ``custodes_drill_parts_not_drilled``
          show the parts that a quarter lacks.
        - host_detection - watch dracut's modules, ``/etc/grub.d`` and other boot
          hooks. With an existing baseline, the first scan adopts these files. It
          reports those that are newer than the baseline as ``baseline.incomplete``,
          with low severity.
        - install_vault_certificates - new playbook that replaces the certificates
          of running nodes without a restart. It installs your files, or lets the
          cluster's own PKI sign. The agents and the recovery kit follow the change.
        - list_vault_snapshots - show the recoverable periods, and with ``vault_snapshot_list_events``,
          the changes of mounts and policies and the mass deletions.
        - modules - ``ansible-doc -l`` marks the modules that were written for the
          roles with ``(Internal)``. If no role uses such a module any more, its page
          names the successor, and the module keeps working.
        - monitoring_rules - add the alerts ``VaultLogArchiveLagging`` and ``VaultLogArchiveUntrusted``.
        - monitoring_rules - check mode lists each alert that would have no series,
          runs promtool, and checks ``rule_files`` and the service.
        - playbooks - ``vault_kubernetes=NAMESPACE/STATEFULSET`` selects Vault's pods,
          without ``VAULT_ADDR`` or a port forward.
        - playbooks - the proof, the escrow and the restore of single secrets use
          the program and the seal of a pod.
        - protect_vault - ``vault_protect_prove_again`` works with any seal.
        - protect_vault - ``vault_protect_state=absent`` removes the agents and the
          playbook's objects in Vault. The snapshots and the kit stay.
        - protect_vault - a heartbeat URL from the prompt uses the proxy of the first
          store. For a CronJob, this includes a URL from an earlier run.
        - protect_vault - after a question, or with ``vault_protect_apply=true``,
          it applies the CronJob, runs one Job, and reads that snapshot back. It deletes
          outdated ConfigMaps, and ``vault_protect_state=absent`` deletes the CronJob.
        - protect_vault - for pods, save the chart and the values of the Helm release,
          encrypted, and the CronJob in the kit. The kit's page lists the Secrets
          and other objects that you must bring.
        - protect_vault - report when the copies of the kit must be replaced.
        - protect_vault - save the configuration, unit and certificates of each server
          in the kit, and its program and plugins in the store's folder ``server-files/``.
          Exclude that folder from lifecycle rules. ``vault_protect_save_program=false``
          turns the upload off.
        - protect_vault - stop before the first change if the agents lack a client
          certificate that Vault requires.
        - protect_vault - the kit has a spare login and the settings of the agents,
          so that a recovery can start the backups on new hosts. Run the playbook
          once to add them to an existing kit.
        - protect_vault - the kit has the playbooks ``assess-vault.yml``, ``protect-vault.yml``
          and ``install-vault-certificates.yml``.
        - protect_vault - warn about ``auto_join`` and fapolicyd.
        - protect_vault - warns if the snapshot agent of OpenBao's chart uses the
          same prefix.
        - protect_vault, prove_vault, recover_vault_secrets, diff_vault_snapshots,
          escrow_vault_snapshot - if the controller has no sandbox, a host of the
          restore test or a standby node runs it.
        - recover_vault - ``vault_recovery_takeover``, ``vault_recovery_seal_lost``,
          ``vault_recovery_server_secrets``, ``vault_recovery_pki_token`` and ``vault_binary``
          answer the questions about blank hosts. Without a terminal, such a run is
          a rehearsal by default.
        - recover_vault - in such a kit, offer to install the release with ``helm``
          if the StatefulSet is missing. After a takeover, the recovery ends when
          a Job has stored a snapshot.
        - recover_vault - recover a StatefulSet with ``OrderedReady``, with or without
          ``retry_join``. A later pod that has data on its volume stops the recovery.
        - recover_vault - with ``vault_recovery_takeover=false``, and in a drill,
          the recovery writes no lock to the store.
        - recover_vault, fail_over_vault - a restore inspects, stops, starts and unlocks
          its hosts simultaneously.
        - recover_vault, recover_vault_quorum - the summary and the record say whether
          the cluster has backups, and name the command if it has none.
        - recovery kit - the recoveries, the failover, the proof and the review of
          the lost window try the kit's earlier logins.
        - rotate_root_ca - warn of the old issuer's own URLs and settings, which the
          new root does not inherit.
        - stores - recognize the addresses and the partition of the AWS European Sovereign
          Cloud.
        - stores - the option ``agent_proxies`` gives the agents another proxy than
          the controller. A URL can set ``proxy`` and ``agent_proxy``.
        - vault_recovery_kit - with ansible-core 2.19 or newer, a playbook that fails
          in a kit ends with its message, and prints it once. ``-v`` shows the whole
          result.
        - vault_server - the unit and the node ID default to ``vault_recovery_service``
          and ``vault_quorum_node_id``, so a server that is deployed with a kit's
          inventory is the one that the kit controls.
        - vault_snapshot - the CronJob's agent is smaller, and needs the module ``lzma``
          of Python's standard library.
        - vault_snapshot - without ``vault_snapshot_kubernetes_image``, the CronJob
          runs the official Python image, with the locked libraries from ConfigMaps.
          New variables set a mirror of that image, the pull policy, pull secrets,
          the service account and the resources.
      release_summary: "A recovery kit now rebuilds a cluster on blank hosts or in\
        \ an empty namespace, and restarts its backups. With\nan objective of seconds,\
        \ a recovery loses only those seconds, and can return to any moment. The playbooks\
        \ work\nbehind a jump host, with ansible-core 2.16 and under ansible-runner.\
        \ The first drill is one command.\n\n**Upgrade steps**\n\n- Run ``protect_vault``\
        \ once, and replace your copies of the kit. Until then, the kit cannot recover\
        \ onto\n  blank hosts, and lacks ``dr-drill.yml`` and the SSH options of your\
        \ ``ansible.cfg``.\n- After you set a ``vault_rpo`` below two minutes, replace\
        \ your copies of the kit too. An old copy restores\n  only the snapshots,\
        \ and its search for deleted snapshots can give up in a large ``log/``.\n\
        - Check that no lifecycle rule archives or expires ``server-files/``, because\
        \ it holds the saved programs.\n- If you give ``assess_vault`` an inventory\
        \ but no store, it reads the agents' settings over SSH.\n- If your cluster\
        \ was recovered onto other nodes with another ``cluster_name``, and its store\
        \ still has the\n  earlier snapshots, run ``custodes snapshot --once --accept-flagged``\
        \ as root on the leader. Until then,\n  ``latest`` is refused, because the\
        \ cluster looks like a copy.\n- Requests to Vault choose their proxy and token\
        \ as the command ``vault`` does. ``HTTPS_PROXY`` wins over\n  ``https_proxy``,\
        \ and does not apply to loopback. In ``NO_PROXY``, ``.example.com`` matches\
        \ only subdomains.\n  A token helper wins over ``~/.vault-token``.\n- If the\
        \ first store has a proxy, a heartbeat URL from the prompt uses it too. To\
        \ keep the pings direct, set\n  ``vault_snapshot_heartbeat``.\n- To make the\
        \ escrow snapshot, ``protect_vault`` must become root without a terminal,\
        \ which excludes ``su``\n  and ``requiretty``. Otherwise, use ``escrow_vault_snapshot``.\n\
        - Under ansible-runner, ``protect_vault`` needs a lasting ``vault_kit_directory``,\
        \ and no playbook asks a\n  question. If your job answers prompts, set ``CUSTODES_PROMPTS=true``.\n\
        - If you have imported an ``alertmanager.yml``, your alerts take only your\
        \ routes, and the collection's\n  critical alerts only the role's. Check that\
        \ each side has all its receivers.\n- An image of your own for the CronJob\
        \ needs Python's standard module ``lzma``.\n- The logs part of a drill holds\
        \ its fault for 75 seconds.\n- The backup's heartbeat also reports the restore\
        \ test.\n"
      security_fixes:
        - Key shares no longer reach a host's disk in a module's temporary file while
          ``protect_vault`` makes the escrow snapshot.
        - protect_vault - destroy the secret ID of a removed node, or report it if
          its holder is not certain.
        - rotate_root_ca, recover_ca and ca_issuer - the new root keeps the limits
          of the old root, such as name constraints and the path length, or the run
          stops. Check the roots that earlier versions created.
    fragments:
      - 1.2.0.yml
      - ansible-core.yml
      - ansible-runner.yml
      - blank-hosts.yml
      - ca-limits.yml
      - certificates.yml
      - cronjob.yml
      - drill-report.yml
      - empty-variables-and-quotas.yml
      - existing-pager.yml
      - first-drill.yml
      - internal-modules.yml
      - kit-assessment.yml
      - kit-namespace.yml
      - log-outage.yml
      - lost-promotion.yml
      - message.yml
      - nodes.yml
      - ordered-pods.yml
      - pod-selection.yml
      - pods-recovery-fixes.yml
      - protect-second-day.yml
      - proven.yml
      - raft-log.yml
      - recovery-engine.yml
      - restored-copies.yml
      - sandbox-on-hosts.yml
      - saved-servers.yml
      - server-configuration.yml
      - shell-connection.yml
      - ssh.yml
      - upgrade-proof.yml
    release_date: '2027-01-01'
  1.3.0:
    changes:
      bugfixes:
        - A disk copy of a cluster with another name no longer continues or prunes
          the log of the original, and a recovery no longer takes it for the original.
        - A locked log segment no longer stops the deletion of the others, and a large
          backlog is shipped before its turn.
        - A recovery refuses nodes that are older than a version to which the cluster
          was upgraded within the log.
        - A recovery refuses to return an abandoned history for a time after a restore,
          or in place of damaged snapshots.
        - A recovery to a time no longer uses a snapshot that a delayed backup took
          after that time.
        - A relative path in ``log_pipeline_backends`` or ``fluent_bit_indices`` is
          found in the operator's directory.
        - A relative path on the controller starts at the working directory also in
          the deployment of servers and agents, the CA playbooks, the drill, the escrow,
          the recovery of single secrets, the comparison of snapshots and the review
          of the lost window. A file that a role finds beside your own playbook still
          comes first.
        - Azure stores - do not list the directories of an account with a hierarchical
          namespace as files.
        - Retention keeps the snapshot at which the oldest kept part of the log starts.
        - The assessment no longer reports a recovery as possible through an escrow
          snapshot if two clusters share the store.
        - The input ``containers`` skipped all pods of a namespace whose name begins
          with ``fluent-bit-``.
        - The log counts as complete only if the running server reports the Raft index
          of its files. A clock that was ahead no longer hides a lag from the metric
          and the heartbeat, or makes an old snapshot the latest.
        - The plans of a recovery and of a failover no longer show a negative age
          for a snapshot with a future date.
        - Without the seal key, check mode, the assessment and the recovery use the
          log up to a rotation of the root key.
        - archived log - skip the checkpoints of Vault's ``raft_log_verifier_enabled``,
          which stopped each replay.
        - assess_vault - ``seal_key_lost`` survives a rotation of the seal key once
          ``prove_vault`` has opened a newer snapshot with the escrow snapshot. That
          also ends ``VaultEscrowOutdated``. Repeat a proof from an earlier version,
          because it does not name its escrow snapshot.
        - assess_vault - after a change of the nodes, the fix for an outdated kit
          no longer names the kit's own inventory.
        - assess_vault - beside a kit and without its password, use your own key for
          the store, or ask for the password.
        - deploy_host_detection - a host whose scans fail or are old is no longer
          reported as unchanged.
        - deploy_host_detection - hosts that are unreachable from the start no longer
          stop the rollout. It fails for them at its end.
        - deploy_host_detection - with ``--check``, the summary no longer includes
          the results of an earlier rollout.
        - fail_over_vault - do not wait for an SSH tunnel to a host in ``vault_failover_lost``
          after the login to that host has failed.
        - host_detection role - a busy program in a temporary directory of a container
          has the severity high.
        - host_detection role - a listener of the baseline that gets another random
          port after a restart is no longer a finding.
        - host_detection role - a new link from a multi-architecture Debian package
          counts as a package change.
        - host_detection role - the check of an endpoint includes the expiry of its
          intermediate and root certificates.
        - host_detection role - the metrics go to the directory of the running node_exporter.
          The role warns if a host cannot notify anybody.
        - monitoring_rules - ``LogPipelineOutputMissing`` ignores a Fluent Bit that
          never had the output ``primary`` or ``secondary``.
        - monitoring_rules - the alerts on a rate can fire on an existing Prometheus
          with a scrape interval above 30 s.
        - protect_vault - after a failed ``helm upgrade``, the kit no longer silently
          saves a revision that the pods do not run.
        - protect_vault - follow ``vault_snapshot_verify``, ``vault_restore_test_verify``
          and ``vault_restore_test_state``.
        - protect_vault - keep the schedule, the deadline, the claim and the CA ConfigMap
          of the CronJob.
        - protect_vault - pods without ``service_registration`` now get backups. Apply
          ``manifests/rbac/vault-snapshot.yml`` again, which can now read Services.
        - protect_vault - recognize a store whose ``endpoint_url`` has another spelling,
          such as a final slash. Such a run dropped the object lock, the age encryption
          and the retention.
        - protect_vault - replace a saved program that is in an archive storage class.
        - protect_vault - save ``metadata.json`` and ``metadata.json.sig`` of an official
          plugin, without which no recovered node becomes active. Run the playbook
          again, and replace your copies of the kit.
        - protect_vault - save the whole value of a variable that continues on the
          next line of an environment file.
        - prove_vault - also copy the folders of official plugins from a pod.
        - recover_vault - a rebuilt server starts after a reboot if it uses paths
          in ``/run``.
        - recover_vault - a rebuilt server whose unit has ``ProtectSystem=strict``
          without ``PrivateTmp`` can now restore the snapshot.
        - recover_vault - a rehearsal or a takeover in another namespace no longer
          fails at the chart's ClusterRoleBinding.
        - recover_vault - after a replay, the page and the warnings no longer call
          the age of the data that of the snapshot. Data that was stored after the
          first run began is measured at its choice, and is no longer reported as
          a difference of the clocks.
        - recover_vault - ask for encrypted and imported systemd credentials, and
          let fapolicyd trust the installed programs.
        - recover_vault - for pods, the summary names each Kubernetes auth mount with
          a ``token_reviewer_jwt``, and the command that replaces it.
        - recover_vault - on blank hosts that are not listed in alphabetical order,
          the wrong OpenBao node could be left without ``retry_join``.
        - recover_vault - read the earlier versions of deleted or overwritten snapshots,
          log segments and programs in Google Cloud Storage and Azure, as in S3. The
          assessment now counts a ``COMPLIANCE`` lock there.
        - 'recover_vault - restart all hosts or pods after each restore that leaves
          them unsealed, also in place and on a single node. They could keep their
          old Raft TLS keys, and reject a node that restarted or joined with ``tls:
          unrecognized name``. If the playbook cannot restart the nodes, the summary
          asks for the restart, and does not confirm the fault tolerance.'
        - recover_vault - stop before the restore if a node lacks an official Vault
          plugin. The risk is ``plugins``.
        - recover_vault - the waits for nodes that load a snapshot grow with its size.
        - recover_vault, recover_vault_secrets, diff_vault_snapshots - a name such
          as ``backup.snap`` selects the local file if no store has that name, also
          in a kit. If both exist, the choice is unchanged, and a warning names it.
        - recover_vault_quorum - no longer suggests a restore while a crashing pod
          has its volume, and shows how to remove a liveness probe.
        - vault_server - accept a certificate file with an intermediate, and an existing
          user with another home.
        - vault_server - compare the data directory and the node ID also with a running
          server that has other files.
        - vault_server - refuse to remove the seal of a node with data, unless ``vault_server_protect_data``
          is false. A run without the variables of the seal removed its stanza and
          its token from all nodes.
      major_changes:
        - assess_hosts - the new playbook shows which hosts are clean, have findings,
          or are blind. ``host_detection_since`` adds a period.
        - assess_monitoring - the new playbook predicts, for any Prometheus and Alertmanager,
          who is paged for each failure, and when.
        - replace_vault_node - new playbook that builds the saved server on one blank
          host, joins it to the living cluster, removes the lost peer, installs the
          agents, and updates the kit. Run ``protect_vault`` once to add it to an
          existing kit.
      minor_changes:
        - An item of ``fluent_bit_indices`` can name an ``output`` in place of its
          URL, index and CA file.
        - The alerts ``VaultLeasesGrowing``, ``VaultDiskTooSmall`` and ``VaultRestoreTestSlow``,
          and three findings of ``assess_vault``, report a cluster that outgrows itself.
          Run ``protect_vault`` to get their metrics.
        - The listed periods of the archived log have the field ``refusal``, for example
          if two clusters share the store.
        - The log playbooks and the drill derive their searches from Fluent Bit's
          outputs, so ``log_pipeline_backends``, ``dr_drill_logs_primary`` and ``dr_drill_logs_secondary``
          are optional. ``log_pipeline_search`` sets a login for reading.
        - The rehearsal of a drill names a firing alert that would abort the drill.
          In check mode, ``drill_fault`` returns it as ``would_stop``.
        - The role ``fluent_bit`` copies the ``ca_file`` of an output from the controller,
          unless it is an absolute path that exists on the host. The module ``fluent_bit_config``
          has the new option ``ca_certificates`` for that.
        - With ``fluent_bit_kubernetes=NAMESPACE``, ``deploy_log_pipeline`` needs
          no inventory. It writes the values for Fluent Bit's Helm chart, asks before
          it applies the ConfigMap and the Secret, and restarts outdated pods. The
          module ``fluent_bit_config`` has the new option ``namespace`` for that.
        - With the same variable, ``prove_log_pipeline`` logs its marker from one
          pod on each node, and searches a backend in the cluster through a port-forward.
          ``log_pipeline_nodes`` selects the nodes.
        - alertmanager_delivery_test - add the option ``kubernetes``.
        - alertmanager_routes - without receivers and routes, leave Alertmanager unchanged.
        - archived log - a replay is faster, because it unpacks the snapshot only
          once. It needs disk space for the unpacked snapshot, and frees that space
          while it writes the result.
        - assess_monitoring, deploy_monitoring, test_alert_delivery - ``monitoring_kubernetes=NAMESPACE``
          reaches the servers of the Prometheus Operator through port-forwards. The
          deployment scrapes every pod of Vault and Fluent Bit, alerts on a missing
          replica and on a stopped backup CronJob, and writes the Helm values that
          the two minutes need.
        - assess_vault - report stopped or disabled snapshot timers as ``timer_disabled``.
          The playbook now also connects to the inventory's nodes if the store is
          known.
        - assess_vault - the finding ``timer_disabled`` also reports a suspended CronJob.
        - deploy_host_detection - ``host_detection_accept`` accepts single findings
          by their ID. On one host, use ``custodes detect --accept``.
        - deploy_monitoring - end with the assessment, which replaces the list of
          alerts without series in check mode.
        - host_detection role - ``persistence.hook`` covers ``.pth`` files, ``sitecustomize``
          and ``usercustomize`` of the system's Python. Files that exist at the upgrade
          notify no one.
        - host_detection role - ``process.server_shell`` also covers servers in Node.js,
          Bun, Deno, Java, Python, Ruby and .NET. If your application runs shell commands,
          allow its script or unit in ``host_detection_allow``.
        - host_detection role - a host that is up to date is skipped without building
          the agent.
        - host_detection role - the scan reports expiring certificates of the HTTPS
          servers in ``host_detection_infrastructure``.
        - host_detection role - the units that the collection writes cause no finding.
        - monitoring_rules - add the alert ``GrafanaDown`` and the reload method ``signal``.
        - monitoring_rules - omit a new alert that would notify without a failure,
          such as ``Watchdog`` without its own route, and warn.
        - monitoring_rules - on an existing Prometheus, discover the jobs, the components,
          the directory, ``promtool`` and the reload method, and add the missing ``rule_files``
          entry. Variables win, and installed alerts stay. Existing Vault targets
          need no ``cluster`` label.
        - protect_vault - a later run keeps ``vault_rpo`` and the settings of the
          agents, also outside of the kit. To return a setting to its default, set
          it to an empty string.
        - protect_vault - ask for the cluster's name before a run weakens the object
          lock, the encryption or the retention of a store. Without a terminal, set
          ``vault_protect_confirm``.
        - protect_vault - for pods, the store now has the record of the kit, so ``assess_vault``
          and the CronJob report an outdated kit.
        - protect_vault - save, ask for or report each path that a server uses, and
          save the CAs that were added to the system's trust store. ``servers.json``
          has version 2.
        - protect_vault - warns if the saved chart and values do not give the installed
          release, as with a post-renderer.
        - recover_vault - ``vault_recovery_drop_leases`` recovers a cluster without
          the leases and tokens of some login paths.
        - recover_vault - the plan and the summary list what is left to do on rebuilt
          hosts, such as log rotation and a load balancer.
        - recover_vault_quorum - for pods, the summary now says whether the CronJob
          is scheduled and can log in.
        - recover_vault_secrets playbook - ``vault_secrets_to`` writes secrets from
          the backup to a file while Vault is down, also without the KMS. Run ``protect_vault``
          to add this to an existing kit.
        - recover_vault_secrets playbook - the comparison says if it ignores ``vault_recovery_snapshot``.
        - vault_server - keep each replaced file in ``/var/backups/custodes-replaced``.
        - vault_snapshot - add ``vault_snapshot_kubernetes_labels``, ``vault_snapshot_kubernetes_annotations``
          and ``vault_snapshot_kubernetes_security_context``, for Azure Workload Identity,
          service meshes and OpenShift.
        - vault_snapshot_store_info - warn if a versioned S3 or Google bucket has
          an archived log, but no lifecycle rule for its deleted segments. On S3,
          add ``s3:GetLifecycleConfiguration`` to the policy for this check.
      release_summary: "Vault, the monitoring and the hosts each have an assessment\
        \ that changes nothing. The alerts and the logs also\ninstall in Kubernetes\
        \ without an inventory. The kit replaces one lost node, reads a secret while\
        \ Vault is\ndown, and recovers without a flood of leases.\n\n**Upgrade steps**\n\
        \n- Until you run ``protect_vault`` and replace your copies of the kit, the\
        \ alerts on leases, disks and the\n  restore time cannot fire. An old kit\
        \ ignores ``vault_secrets_to`` and ``vault_recovery_drop_leases``.\n- If you\
        \ use host detection, run ``deploy_host_detection`` first, even before ``protect_vault``.\
        \ Until then,\n  ``assess_hosts`` shows each host as blind.\n- An open ``file.modified``\
        \ or ``file.unpackaged`` finding is reported once more, because its fingerprint\n\
        \  covers the content.\n- The scan checks the chains of the HTTPS servers\
        \ in ``host_detection_infrastructure``. If their CA has\n  short-lived intermediates,\
        \ lower ``days`` there.\n"
      security_fixes:
        - protect_vault - withhold scripts and keys in the plugin directory, and name
          those that an earlier run has uploaded. Change the secrets in them, and
          delete the named objects.
        - vault_snapshot - extend the object lock of the saved programs daily. It
          ended after ``object_lock_days``.
    fragments:
      - backup-settings.yml
      - detection-fleet.yml
      - detection-scanner.yml
      - drop-leases.yml
      - growth-warnings.yml
      - living-nodes.yml
      - log-backends.yml
      - log-pods.yml
      - monitoring-assessment.yml
      - monitoring-kubernetes.yml
      - monitoring-one-run.yml
      - relative-paths.yml
      - replace-node.yml
      - rescue.yml
      - restart-after-restore.yml
      - snapshot-request.yml
      - store-versions.yml
      - summary.yml
      - timeline.yml
      - vault-in-pods.yml
      - whole-saved-servers.yml
    release_date: '2027-01-02'
  1.4.0:
    changes:
      bugfixes:
        - A request for a time within the second of a snapshot no longer skips that
          snapshot, or gets writes from after that time.
        - AWS profiles - a profile from ``aws login`` works, because the controller's
          lock and the execution environment include ``awscrt``. Install the lock
          again.
        - AWS profiles - for a profile with ``mfa_serial``, the error shows the command
          that exports the credentials.
        - After a restore or a failover, the retention keeps the last snapshot from
          before that event, and the archived Raft log after it, for 30 days. They
          can have the only copy of the writes that the restore has undone.
        - If all snapshots of your cluster are flagged, a recovery no longer chooses
          a snapshot of another cluster that began to use the store later.
        - If the service that archives the Raft log starts during a backup, its archive
          continues from that backup's snapshot.
        - TLS - if the certificate of Vault or S3 has no subject alternative name,
          the error says that the server needs another certificate.
        - The agent for pods reports an archived log that it cannot replay.
        - Tokens, leases, secret IDs, issued certificates and other keys that expire
          by design no longer count as a mass deletion. Their removal no longer marks
          a snapshot as suspicious, or ends the replay of the archived Raft log early.
          A large number of them no longer hides a real deletion.
        - assess_hosts - a host whose last scan has failed stays blind after a reboot
          or ``systemctl reset-failed``. So does a host whose scan is confined by
          a drop-in such as ``PrivateTmp=yes``.
        - assess_hosts - an ID accepts only the change that its row shows. Hosts with
          the same change share a row, even if their comments, other lines, numeric
          user IDs or own addresses differ. Open findings get new IDs.
        - assess_hosts - an inventory source that fails, or a group that matches no
          host, makes the view incomplete, which counts as blind.
        - assess_monitoring - a probed Grafana, a probe with a renamed instance, and
          a host with an unrelated alert get a verdict.
        - assess_monitoring - a receiver whose notifications fail is no longer ``paged``,
          and a heartbeat that is always refused no longer counts.
        - assess_monitoring - a system that was not found is ``unknown`` instead of
          ``nobody``. To fail on it, set ``monitoring_assess_fail_on=unknown``.
        - assess_monitoring - reports ``paged`` only if an alert arrives for every
          way in which the failure can show in the metrics. The verdict could be wrong
          with a short ``prometheus_retention_time``, a scrape that sends a token
          although Vault needs none, a load balancer, a service discovery that drops
          the target, and ``$value`` in a label.
        - assess_monitoring - the error for Thanos Query, VictoriaMetrics and Amazon
          Managed Service for Prometheus says which address is needed.
        - assess_vault - a new node makes the kit outdated even if the token cannot
          request a snapshot.
        - assess_vault - counts the writes in a log that cannot be replayed as data
          at risk.
        - assess_vault - no longer blames a missing permission for an expired or missing
          token.
        - assess_vault - reads the age from the snapshot's header if another tool's
          snapshot is too large to verify.
        - assess_vault - report a voter without an agent as ``agent_missing``, and
          one without a running log archiver as ``log_archiver_missing``. If no backup
          runs for the present leader, or the CronJob is suspended or deleted, the
          rows that need a recent backup are ``unknown``.
        - assess_vault - the writes after a mass deletion in the archived log count
          as at risk, because a recovery stops before it.
        - assess_vault, protect_vault - no longer report ``survives`` if ``vault_recovery_store``
          or ``vault_secrets_store`` sends the recovery to another store.
        - deploy_host_detection - ``summary.json`` keeps the finished hosts when a
          rollout is resumed.
        - deploy_host_detection - a host that was broken before, for example with
          a full disk or a hanging Python, does not stop the rollout.
        - deploy_monitoring - a fresh certificate with a short lifetime no longer
          pages during the deployment on an existing Prometheus.
        - deploy_monitoring - a suspended or deleted CronJob no longer waits ten minutes
          for its alert if Prometheus also monitors backups on hosts.
        - deploy_monitoring - on Kubernetes, reports a workload as watched only if
          Prometheus has its current metrics, and its alert has a receiver. The summary
          lists the heartbeat as remaining work until Alertmanager has delivered one.
        - deploy_monitoring - on Kubernetes, the address of a deleted pod no longer
          counts as an Alertmanager that cannot be read.
        - protect_vault - a kit whose inventory lacks a node of the cluster no longer
          counts as current.
        - protect_vault - a second run on the same controller no longer interrupts
          the restore test of the first run.
        - protect_vault - also asks you to replace the copies of the kit after a change
          of ``vault_rpo`` or of the agents' settings, which a takeover installs.
        - protect_vault - if the nodes share a certificate that lacks their addresses,
          the run verifies the name in ``leader_tls_servername``.
        - protect_vault - stops if a later release has written a node's ``protect_vault.json``
          in a newer format, instead of reading it as empty.
        - protect_vault - the plan promises no snapshots if no host gets the agent.
        - protect_vault - with SELinux, the service ``custodes-raft-log`` no longer
          mounts over ``/etc/shadow``, which the policy denies. It sees only the needed
          parts of ``/etc`` there.
        - protect_vault, and the roles vault_snapshot, vault_restore_test, vault_canary
          and fluent_bit - the metrics go to the directory of the running node_exporter,
          unless you have set another directory than the default. The run warns if
          the exporter reads no directory.
        - protect_vault, recover_vault - the installation of ``bubblewrap`` waits
          up to five minutes for the locks of apt.
        - prove_vault - the proof fails if the controller cannot read the store, also
          if a node runs the sandbox. The new check is ``controller``.
        - recover_vault - a resumed run that only reads the canaries again keeps the
          recovery time of the earlier run.
        - recover_vault - a takeover with an old kit warns if that kit's settings
          turn the archive of the Raft log off.
        - recover_vault - after a rollback across a rekey, the result says that the
          earlier key shares are valid again.
        - recover_vault - if the snapshot on which the archived Raft log would be
          replayed is damaged, the recovery replays the log onto an earlier snapshot.
        - recover_vault - the stated loss of a rollback includes the writes during
          the wait for its confirmation.
        - recover_vault, replace_vault_node - a host with an installed, stopped server
          without data counts as blank, for example one from an image with the package.
          Each replaced file stays as ``FILE.before-recovery``.
        - recover_vault_secrets, diff_vault_snapshots, escrow_vault_snapshot - the
          sandbox on the controller runs ``vault_binary``.
        - recover_vault_secrets, protect_vault - recognize the controller if the inventory
          calls it ``127.0.0.1``.
        - recovery kit - a playbook that needs the cluster's address says what to
          do if the inventory has no ``vault_api_addr``.
        - recovery kit - in a world-writable directory, such as on a stick, each playbook
          shows the command that makes a usable copy.
        - replace_vault_node - test the key shares against the leader's seal before
          any change, also with ``--check``.
        - restore test, escrow snapshots - the sandbox can read the license, the plugins
          and the seal's files if AppArmor denies it all capabilities, as on Ubuntu
          26.04.
        - vault_snapshot role - the agent can write to a metrics directory that only
          the exporter's user could write to. Other writers keep their access.
      minor_changes:
        - A playbook says which variable it uses if two names for the store, the objective,
          the product or the key shares have different values.
        - Documentation - the reference describes every metric, including the three
          ``log_dead_letters_`` metrics, and has a table of earlier names. The README,
          the guides and the glossary explain the collection's terms.
        - Every playbook warns about a variable whose name is close to one of the
          collection's, and about a value that ``-e`` has cut at a blank. On a terminal,
          a run that would change something asks whether to continue. Without one,
          it continues, and its result repeats the warning.
        - The playbooks of a recovery kit show their progress instead of Ansible's
          tasks and recap. For those, add ``-v``, or set ``ANSIBLE_STDOUT_CALLBACK=default``.
        - The recoveries, the failovers and ``protect_vault`` send their code to a
          host only once. The host keeps it in the private directory ``/tmp/custodes-code-*``
          until the run ends.
        - The three assessments and the summary of ``protect_vault`` have one layout.
          It begins with what needs attention, shows a shared cause once, and says
          how much each good verdict covers. The layout changes no exit code. The
          JSON of ``assess_vault`` gains the field ``covers``.
        - assess_hosts - the report names the findings that no webhook has accepted,
          and inventory names that reach the same machine.
        - assess_monitoring - a verdict shows its targets and the evidence on its
          receiver. A receiver without a known delivery is marked as unproven.
        - assess_monitoring - if the collection's alerts reach no receiver, the report
          prints the value of ``monitoring_rules_labels`` that routes them.
        - assess_vault - the finding ``backups_moved`` names the new store. Findings
          about backups that do not run come first.
        - assess_vault, assess_monitoring, assess_hosts - the texts of the verdicts,
          and the ``README.md`` of a recovery kit, have a clearer wording. The IDs,
          the verdicts and the names of the JSON fields are unchanged.
        - deploy_host_detection - prints its table as plain text, after the last batch
          or a failure. The other batches print one line of totals.
        - deploy_monitoring - evaluates every new alert on the live data of an existing
          Prometheus first. It omits an alert whose precondition your setup lacks,
          such as fault tolerance on a single node, and announces an alert that reports
          a real failure.
        - deploy_monitoring - no longer warns about default groups that the inventory
          lacks, and prints fewer skipped tasks.
        - host_detection - ``custodes detect --prepare-image`` prepares a machine
          image. Each machine from it takes its own baseline after its first boot.
        - host_detection - a finding shows the added and the removed lines of every
          text file, and says what it omits. For a changed file, the lines in ``evidence.lines``
          begin with ``+``, ``-`` or ``@@``.
        - host_detection - the units that snapd writes at a refresh have the severity
          low.
        - install_vault_certificates - the playbook ends with its result.
        - monitoring_rules - a label can have one value for each severity, which can
          also rename the severity.
        - monitoring_rules filter - the threshold of your own rule accepts both a
          number and a duration.
        - protect_vault - leaves a note in each store that gets no more backups, or
          warns that it cannot. The plan of a recovery from that store begins with
          the note.
        - protect_vault - prints fewer skipped tasks. The headline of its report says
          whether the snapshots are scheduled, and whether a restore is proven.
        - recover_vault - a takeover on blank hosts installs the agents' Python packages
          while the servers elect and unseal.
        - recover_vault - after a mass deletion, the playbook shows the older and
          the newer state before any change, and asks on a terminal. Without a terminal,
          it restores the older state, and its result begins with the command for
          the newer one.
        - recover_vault - asks for ``vault_recovery_target_token`` on a terminal,
          if the cluster to replace needs it.
        - recover_vault - one short plan, with the risks, comes before the questions
          about the seal, the purpose, the logins and the key shares. Its details
          are in the new field ``plan`` of the record, and on the screen with ``-v``
          or ``--check``.
        - recover_vault, recover_vault_quorum, replace_vault_node, fail_over_vault,
          fail_back_vault - the result is a headline and a numbered list of the remaining
          work, with its commands. A recovery says as soon as Vault serves secrets
          again.
        - recover_vault_secrets - deleted transit keys, PKI issuers with their revocations,
          SSH CAs and secrets mounts come back to the running cluster. The playbook
          asks about each key, and replaces none.
        - recover_vault_secrets - with key shares, ``vault_secrets_to`` decrypts KV
          secrets itself. That needs no server program, no root and no Linux.
        - recovery kit - remembers its former stores, and warns if a takeover with
          an older copy has moved the backups back.
        - recovery kit - the playbooks that read the store warn if a newer kit exists,
          and name the differences. On a terminal, a recovery asks before it continues.
        - replace_vault_node - the plan says whether a peer that it removes still
          responds.
        - test_alert_delivery - a passed test leaves an expired silence that matches
          no alert, which ``assess_monitoring`` reads as evidence.
        - test_alert_delivery - the test takes your own routes to a receiver without
          a test route, and works from ``monitoring_prometheus`` without an inventory.
        - vault_snapshot_fetch, vault_raft_snapshot_find - return ``passed_over``,
          the newer states that were not chosen, with the reason. The recovery record
          has the same list.
      release_summary: "A verdict now shows its evidence. The assessments of Vault,\
        \ the monitoring and the hosts report ``unknown``\nwhere they had assumed\
        \ success, and all playbooks warn about a misspelled variable. A recovery\
        \ shows one short\nplan before its questions, offers both states after a mass\
        \ deletion, and ends with the remaining work. Deleted\ntransit, PKI and SSH\
        \ keys can come back to a running cluster, and key shares open a KV secret\
        \ in a snapshot\nwithout a server.\n\n**Upgrade steps**\n\n- Run ``protect_vault``,\
        \ and replace your copies of the kit. An older copy runs its own release,\
        \ so it cannot\n  warn that it is old.\n- Repeat the ``pip install`` command\
        \ on the controller. An AWS profile from ``aws login`` needs the new\n  package\
        \ ``awscrt``.\n- If a script reads the output of the kit's playbooks, set\
        \ ``ANSIBLE_STDOUT_CALLBACK=default``. The exit codes\n  and the records'\
        \ fields stay.\n- On a terminal, the playbooks ask new questions: about a\
        \ variable that looks misspelled, an old kit, and the\n  state to restore\
        \ after a mass deletion. A recovery also shows its plan before most questions.\
        \ Adapt a job\n  that answers the prompts.\n- The agents' metrics move to\
        \ the textfile directory of the running node_exporter, unless you have set\
        \ a\n  directory other than the default. The backup agent makes that directory\
        \ writable for its group, and replaces\n  the group ``root`` with its own.\
        \ If another tool manages the directory, let it keep that change, or the\n\
        \  metrics stop.\n- The assessments are stricter, as the bugfixes below describe,\
        \ so a job with a ``fail_on`` variable can begin\n  to fail. Run each assessment\
        \ once, and follow its fixes.\n- ``prove_vault`` fails if the controller cannot\
        \ read the store, which a recovery needs. Give the kit that\n  access.\n-\
        \ Run ``deploy_host_detection``, so that findings show the changed lines.\
        \ Baselines and acceptances stay\n  valid, but open findings get new IDs.\
        \ For a file that changed before the upgrade, the row has the whole\n  file.\n\
        - For a changed file, each entry of a finding's ``evidence.lines`` now begins\
        \ with ``+``, ``-`` or ``@@``.\n  Adapt the scripts and log queries that read\
        \ this field.\n- Remove ``PrivateTmp``, ``ProtectHome``, ``InaccessiblePaths``\
        \ and ``PrivateNetwork`` from your drop-ins for\n  ``custodes-detection.service``.\
        \ They hide places from the scan, so the host now counts as blind, and\n \
        \ ``HostDetectionBlind`` fires.\n- If ``host_detection_allow`` has an entry\
        \ for the mount units of snapd, remove it. It would also allow any\n  other\
        \ unit with such a name.\n"
      security_fixes:
        - restored nodes - an error about the AWS profile of an ``awskms`` seal hides
          the secrets in the output of a ``credential_process``.
    fragments:
      - abandoned-histories.yml
      - agents.yml
      - aws-and-ubuntu.yml
      - damaged-base.yml
      - declared-alerts.yml
      - exporter-directory.yml
      - failure-forms.yml
      - fleet-evidence.yml
      - host-speed.yml
      - keys-come-back.yml
      - kit.yml
      - lasting-keys.yml
      - log-service-view.yml
      - manual.yml
      - one-choice.yml
      - packaged-hosts.yml
      - plan-and-result.yml
      - protection-report.yml
      - quieter-deployments.yml
      - receivers.yml
      - rollback.yml
      - summary.yml
      - variables-and-reports.yml
    release_date: '2027-01-04'
  1.5.0:
    changes:
      bugfixes:
        - 'Drill: dr_drill - a part fails if the backup timer is stopped, a scanner
          is blind, no working job renews a certificate, a Prometheus reaches no Alertmanager,
          or the primary log backend has received the line despite the fault. Such
          drills passed.'
        - 'Drill: dr_drill - a part that a real alert keeps from running gets a finding,
          and its earlier pass no longer counts for the quarter.'
        - 'Drill: dr_drill - a rehearsal warns if the drill would not start for lack
          of ``dr_drill_alertmanagers``.'
        - 'Drill: dr_drill - a relative path, such as an output''s ``ca_file``, is
          also found beside the inventory, and a wrong one is reported instead of
          missing variables.'
        - 'Drill: dr_drill - a rollback is done only when the service answers as it
          did before, and it also starts the units that stopped with ``systemd_unit``.
          A failed rollback aborts the drill, and the error reports it first.'
        - 'Drill: dr_drill - an earlier page in a webhook no longer blocks the monitoring
          part.'
        - 'Drill: dr_drill - the rehearsal and the drill refuse a fault that can stop
          a Vault or OpenBao server with a Shamir seal, or with a seal that they cannot
          read. Such a fault left the server sealed. Use the fault ``unreachable``
          instead. A ``kubernetes`` fault on a server with auto-unseal now needs ``pods/exec``.'
        - 'Drill: dr_drill - the time of the logs part begins with the test line,
          so a slow controller or host no longer misses the objective.'
        - 'Drill: drill_report - drills without an environment belong to the only
          named one, so a quarter has one row. Only the restore tests that the timer
          has started count as nightly tests, once ``protect_vault`` has updated the
          agents.'
        - 'Logs: Searches in a log backend choose their proxy as the Vault modules
          do. They honor a network in ``no_proxy``, such as ``10.0.0.0/8``, reach
          loopback directly, and prefer ``HTTPS_PROXY`` to ``https_proxy``.'
        - 'Logs: deploy_log_pipeline - the marker takes an input that exists, so a
          pipeline needs no journal input. If no input can take it, the playbook stops
          before any change, also in check mode.'
        - 'Logs: fluent_bit - a host no longer ships a file twice after a program
          renames it to a name that the input also matches, such as ``app.1.log``
          under ``*.log``.'
        - 'Logs: fluent_bit - recognize OpenSearch in its compatibility mode. With
          a retention, the role took it for Elasticsearch and failed.'
        - 'Logs: prove_log_pipeline, dr_drill - a host fails if the path of a ``files``
          input is one or two directories too high. It passed without shipping a line.'
        - 'Monitoring: With Alertmanager''s feature flag ``receiver-name-in-metrics``,
          ``assess_monitoring`` no longer shows a broken receiver as proven after
          a reload. With that flag, a reload ends the receipt of a delivery test,
          and receipts of earlier releases do not count.'
        - 'Monitoring: ``VaultNoLeader`` no longer fires if Prometheus sees only standby
          nodes of a healthy cluster, or nodes that were never initialized. ``deploy_monitoring``
          warns if the new alert cannot fire for a cluster. A probe of a single address
          fires it only with status 474.'
        - 'Monitoring: ``assess_monitoring`` follows a step of ``alert_relabel_configs``
          with an empty ``regex``. It ignored the step, and could report ``paged``
          for an alert that Prometheus drops.'
        - 'PKI: assess_vault, vault_snapshot - follow the chain of a PKI issuer through
          all mounts. A parent that expires earlier now counts even if ``ca_chain``
          lacks it, and a root that another mount has renewed no longer counts as
          expired.'
        - 'PKI: assess_vault, vault_snapshot - report a PKI mount that cannot issue
          a certificate that a client accepts. A mount that had lost all issuers was
          silent, and its metrics vanished. So were a revoked intermediate or root,
          an incomplete chain, a violated constraint, a role whose ``not_after`` has
          passed, and a CRL that is missing or cannot be rebuilt. Their deadline is
          now 0, or their CRL is overdue, so the existing alerts fire.'
        - 'PKI: rotate_root_ca, recover_ca - stop before the new root signs if a server
          rejects its test certificate. The CA files of the backup agent, Fluent Bit,
          the canary, the detector and the kit follow the new root. A rotation broke
          mutual TLS, the backups and the log shipping, and still succeeded.'
        - 'Vault: A backup in the same second as the previous one waits for the next
          second. It was dated ahead instead, so a recovery promised writes that the
          snapshot lacked.'
        - 'Vault: A time selects the last snapshot before it even if that one is flagged,
          unless its Raft index has decreased. ``vault_secrets_to`` and ``recover_vault``
          used an older state.'
        - 'Vault: After a restore of a snapshot from before a rekey, the result and
          the record warn that the earlier key shares apply again, also on empty nodes.
          A failed recovery shows its headline and its next steps on the screen, and
          its page and record say how to unlock the nodes.'
        - 'Vault: In a kit, a controller that has only the other product''s program,
          such as ``vault`` for an OpenBao cluster, uses the sandbox of a host. The
          proof, the drill and the recovery of secrets failed there.'
        - 'Vault: The screen, the page and the Markdown file of a recovery show the
          same verdict, warnings and next steps. The page was green after a restore
          across a rekey. ``required_actions`` in the record now also says to point
          the clients to the new nodes and to renew their certificates, and ``next_steps``
          has each step with its command.'
        - 'Vault: ``recover_vault_secrets`` adds its result and its next steps to
          ``comparison.html``, prints ``bao`` commands for OpenBao, and names ``vault_secrets_confirm_grants``
          if it has skipped an object. The same next step for many objects is one
          step.'
        - 'Vault: recover_vault_secrets - a revoked or disabled issuer, a moved mount
          and an AppRole with another role ID no longer count as ``same``.'
        - 'Vault: recover_vault_secrets - a role in an auth method that was enabled
          again returns with the method''s configuration and aliases. No login worked.'
        - 'Vault: recover_vault_secrets - restore RSA transit keys, and issuers with
          a ``manual_chain`` or a revoked intermediate. A recreated HMAC key and a
          soft-deleted key no longer count as ``same``. The time for revocations grows
          with their number, and not with its square.'
        - 'Vault: recover_vault_secrets - restore the settings of a PKI mount without
          ``aia_path``, and the metadata in a KV mount of OpenBao with ``metadata_cas_required``.'
      major_changes:
        - 'Drill: dr_drill - a rehearsal with an inventory finds the parts of a drill
          on the hosts, and writes ``drill.yml`` for your review. A drill of all parts
          then needs four values. Its default fault, ``unreachable``, blocks one address
          on the chosen hosts, and stops no server.'
        - 'Logs: prove_log_pipeline - with ``log_pipeline_since``, say for each host
          and backend how many lines have arrived, still wait or are missing, and
          send the missing ones again. With ``log_pipeline_collect``, read the period
          from all hosts into one file, without a backend.'
      minor_changes:
        - 'All jobs: The rollout example has a ``site.yml``, and takes ten commands.'
        - 'All jobs: ``ansible-doc -l`` lists the modules for the collection''s roles
          below ``internal``, and marks such filters and roles. Every name keeps working.
          ``playbooks/README.md`` lists the playbooks by job.'
        - 'All jobs: ansible-core 2.22 and Python 3.14 and 3.15 are supported. Only
          secrets are below ``no_log`` options and in the kit''s encrypted file, so
          that version no longer masks names, addresses and paths. Run ``protect_vault``
          to get a kit that is readable with it.'
        - 'Drill: dr_drill - each host, endpoint and Alertmanager has its own verdict,
          and each part says how many of those that were found it covers. A quarter
          is complete when all parts that the hosts have were drilled.'
        - 'Host detection: The scanner can be deployed before the other components.
          It no longer reports the ports of a server whose unit a playbook of the
          collection has written, or the collection''s logrotate files. Another program
          in such a unit is still reported.'
        - 'Host detection: The scanner knows the packaged ``blackbox_exporter`` on
          port 9115.'
        - 'Host detection: host_detection - the new variable ``host_detection_endpoints``
          takes the listeners that ``rotate_root_ca --check`` has found.'
        - 'Logs: deploy_log_pipeline - without ``fluent_bit_inputs``, a new installation
          also ships the alerts of host detection, and on a Vault node the audit log.
          A pipeline that has only the journal stays as it is. The run warns if the
          inputs of a Vault node lack the audit log.'
        - 'Logs: fluent_bit - a host compresses the local copy, so that it outlasts
          a full queue. With the default queues, it needs no more disk space than
          before. Pods, hosts without a dead-letter queue, and a ``fluent_bit_local_keep``
          other than 10 keep plain files.'
        - 'Logs: fluent_bit - the warning before a takeover names the fields and labels
          that queries no longer find, and their new names.'
        - 'Logs: fluent_bit_config - a ``files`` input takes ``content``. With ``vault_audit``,
          the file may appear later, Fluent Bit catches up after its rotation, and
          the redaction rule ``key_value`` keeps Vault''s HMACs.'
        - 'Logs: prove_log_pipeline - a report shows the lines that wait, each input
          with its files and its newest line, outputs with few retries, and whether
          Prometheus can read the metrics. A backend that only accepts lines is deployed,
          and shown as not proven.'
        - 'Monitoring: deploy_monitoring - install node_exporter and blackbox_exporter
          for derived targets, and create the canary''s secret and login.'
        - 'Monitoring: deploy_monitoring, deploy_host_detection - derive the scrape
          targets and their CA, the Alertmanagers and their peers, the watchdog''s
          servers and the scanner''s checks from the groups of the inventory, and
          print them. A set variable wins, and an existing installation stays as it
          is. A new target pages only after it has worked once, or after a day, so
          the playbooks can run in any order.'
        - 'PKI: protect_vault - the backup''s policy can list the serial numbers of
          each PKI mount, to recognize a mount that has lost its issuers and has no
          roles. With an older policy, only such a mount is not reported.'
        - 'PKI: rotate_root_ca, recover_ca - begin with a list of the files, the listeners
          and the issued certificates that depend on the old root, and print the setting
          that handles each. With Vault, a rotation needs only the new root''s name
          and the renewal tasks, and can replace the intermediates. The new variables
          are ``ca_rotation_files``, ``ca_rotation_restart``, ``ca_rotation_replace_intermediates``,
          ``ca_rotation_leave_out``, ``ca_rotation_retire_without`` and ``ca_rotation_directories``.
          ``ANSIBLE_STDOUT_CALLBACK=custodes.security_dr.brief`` prints only the plan,
          the progress and the result.'
        - 'Vault: The plan of a recovery says how many key shares to bring, and neither
          it nor the record has a risk about leases if none is about to expire. The
          proof, the review of a lost window and the comparison of secrets have the
          layout of the other results.'
        - 'Vault: assess_vault, protect_vault - the finding ``audit_log_not_shipped``
          reports an audit file that stays on a node.'
        - 'Vault: deploy_vault - logrotate rotates ``vault_server_audit_file`` daily,
          and deletes the files beyond the newest 90. The role adds nothing if your
          own configuration of logrotate covers the file, and warns if logrotate is
          not installed.'
        - 'Vault: prove_vault, the search for a secret in the backups, and secret_prompt
          with ``key_threshold`` ask again after a cut or mistyped key share, as a
          recovery does. The other key holders need not type again.'
        - 'Vault: recover_vault_secrets - compare and restore the settings and roles
          of every engine and auth method by the mount''s own description, with the
          secrets that no read returns. A deleted database mount or auth method comes
          back, with the passwords of its users and the aliases of its entities. The
          result names the stored entries that do not return, and each object that
          cannot return.'
        - 'Vault: recover_vault_secrets - without a snapshot or a time, find the last
          state that has a deleted object, and say when it vanished. ``vault_secrets_paths``
          accepts commas between paths.'
        - 'Vault: review_lost_window - without ``vault_lost_window_sources``, the
          review reads the log backends of the Vault nodes. ``protect_vault`` keeps
          them in the recovery kit, with their logins encrypted. In a source''s ``match``,
          a field can have a list of patterns.'
      release_summary: "The playbooks now find out what they had to be told. A CA\
        \ rotation lists what depends on the old root, a\nrehearsal finds the parts\
        \ of a drill, the monitoring derives its targets from the inventory, and the\
        \ log\npipeline accounts for the lines of a period. A deleted mount or auth\
        \ method of Vault comes back working. Read\nthe upgrade steps first, because\
        \ ``deploy_vault`` now rotates the audit file and deletes its oldest copies.\n\
        \n**Upgrade steps**\n\n- Run ``protect_vault``, and replace your copies of\
        \ the kit. An older kit recovers with ansible-core 2.22, but\n  that version\
        \ hides some of its names and paths. To read them, install the older ansible-core\
        \ that the kit's\n  own page names.\n- The controller's lock now installs\
        \ ansible-core 2.22 with Python 3.13 or newer. Before you repeat the ``pip\n\
        \  install`` command, move the values that are no secrets out of your encrypted\
        \ files. See\n  ``docs/reference/secrets-in-output.md``.\n- ``deploy_vault``\
        \ now rotates the audit log daily, and keeps 90 files. To keep more, cover\
        \ the file in your\n  own logrotate configuration first.\n- After a recovery\
        \ onto new machines or a failover, ``required_actions`` in the record also\
        \ has the steps that\n  hand the cluster over. After a restore across a rekey,\
        \ it has the step to rekey again. If a script fails on\n  a non-empty list,\
        \ let it look for the kind ``repair`` in ``next_steps``.\n- A time in ``vault_recovery_snapshot``\
        \ or ``vault_secrets_snapshot`` can now select a snapshot that is\n  flagged\
        \ for a mass deletion. Check the times that your scripts pass.\n- A pipeline,\
        \ scanner or Alertmanager on a new host gets derived values, unless you set\
        \ the variable. The\n  further inputs of a new pipeline need a larger queue,\
        \ so the role can refuse a\n  ``fluent_bit_queue_max_bytes`` that was just\
        \ sufficient.\n- If Alertmanager runs with the feature flag ``receiver-name-in-metrics``,\
        \ run ``test_alert_delivery`` again.\n  An earlier receipt cannot show a reload\
        \ since its test, so it no longer counts.\n- ``rotate_root_ca`` and ``recover_ca``\
        \ now search the hosts, contact their TLS listeners, update the agents'\n\
        \  CA files and restart Fluent Bit. To keep a port from being contacted, add\
        \ it to ``ca_rotation_leave_out``.\n- ``dr_drill`` now searches the hosts\
        \ of its inventory, and a rehearsal writes ``drill.yml``, which no drill\n\
        \  uses unless you load it. The parts are stricter, so rehearse before the\
        \ next drill. If a job on another host\n  renews a certificate, add ``schedule:\
        \ external`` to ``dr_drill_certificates_renew``. Each of\n  ``dr_drill_alertmanagers``\
        \ now sends a test alert.\n- ``deploy_log_pipeline`` now compresses the local\
        \ copy, which therefore holds older lines. If a script reads\n  the rotated\
        \ files of ``all.log``, let it read ``.gz`` files too. To keep plain files,\
        \ set\n  ``fluent_bit_local_keep`` to another number than 10. The restart\
        \ of this upgrade can ship a file again that\n  a program has renamed in the\
        \ last ten minutes.\n- ``prove_log_pipeline`` and ``deploy_log_pipeline``\
        \ print a report instead of one message for each host. They\n  fail for a\
        \ ``files`` path whose files are one or two directories deeper.\n"
      security_fixes:
        - 'Vault: Key shares no longer reach Ansible''s temporary module file, which
          stays after a kill. Without pipelining, this affected ``recover_vault_secrets``,
          ``diff_vault_snapshots``, ``escrow_vault_snapshot``, the role ``vault_server``,
          and your own tasks with the option ``key_shares``. If such a run was killed,
          delete ``~/.ansible/tmp`` on the controller and on the host that ran the
          task.'
        - 'Vault: recover_vault_secrets - an issuer returns with the revocations of
          all issuers that have its key and subject. If you have restored a renewed
          or cross-signed CA without its twin, revoked certificates may be valid again.
          Run the restore again with the same snapshot.'
    fragments:
      - all-jobs.yml
      - drill.yml
      - host-detection.yml
      - logs.yml
      - monitoring.yml
      - pki.yml
      - summary.yml
      - vault.yml
    release_date: '2027-01-05'
  2.0.0:
    changes:
      breaking_changes:
        - 'All jobs: ``--check`` fails if the real run would stop at a risk. Remove
          the risk, or give ``--check`` the same ``custodes_accept_risks``.'
        - 'All jobs: ``BAO_`` and ``VAULT_`` variables are no longer mixed, unless
          both addresses are equal. If your shell has ``BAO_ADDR`` with ``VAULT_TOKEN``
          or ``VAULT_CACERT``, or the reverse, give all of them the same prefix.'
        - 'All jobs: a secret, a key share or a root certificate that the lookup ``ansible.builtin.file``
          has read from a UTF-16 file is refused. Add the filter ``custodes.security_dr.file_text``
          to the lookup, or save the file as UTF-8.'
        - 'All jobs: on a terminal, every confirmation takes ``yes``, in place of
          a cluster''s name, ``site-b`` or ``y``. Confirm a working seal key with
          ``usable`` in place of ``yes``. Adapt a job that answers the prompts. The
          variables that confirm keep their values.'
        - 'All jobs: without a terminal, every playbook but the assessments stops
          at a misspelled or ignored variable, at a value of ``-e`` that Ansible has
          cut, and at an inventory that Ansible misreads. Correct the input. If the
          variable is your own, add the printed name to ``custodes_accept_risks``.'
        - 'Backups: ``back_up_configuration`` fails if it cannot confirm the requested
          object lock. Allow ``s3:GetObjectRetention``, or set ``on_missing_protection:
          warn``.'
        - 'Backups: ``custodes snapshot --once`` exits with 1 and reports a failure
          to its heartbeat, and ``vault_snapshot_backup`` fails, if the run cannot
          write its state or its metrics, or cannot delete old snapshots, confirm
          the object lock or extend the lock of the saved programs in a required destination.
          Before you upgrade, fix such warnings in the agent''s journal. If the credentials
          must not delete, remove ``retention`` from the destination.'
        - 'Backups: ``heartbeat_ping`` fails if it cannot send the heartbeat. To go
          on anyway, set ``failed_when: false``, and read ``problem``.'
        - 'Backups: ``protect-vault.yml`` stops in an old kit, and ``protect_vault``
          stops if the Helm chart''s own snapshot agent would delete the snapshots.
          Use the newest kit, and give that agent another prefix. With ``--check``,
          the run also fails for a weaker store, unless ``vault_protect_confirm``
          is set.'
        - 'Backups: ``protect_vault`` fails if it ends without a proven snapshot,
          or with auto-unseal without a current escrow snapshot or a sandbox on a
          node. Give an unattended run ``vault_key_shares``, or set that variable
          to ``[]``. To go without the restore test, set ``vault_protect_test_on_nodes=false``.'
        - 'Backups: ``protect_vault`` fails if the agent cannot store the server''s
          program or a plugin. Repair the store, or set ``vault_protect_save_program``
          to ``false``.'
        - 'Backups: ``protect_vault`` fails if the inventory lacks a voter, or if
          it cannot update the kit, write the kit''s record, or note a move in the
          former store. A removal fails if it leaves a CronJob or the agents of an
          outdated site. Before you upgrade, fix these warnings of your last run.'
        - 'Backups: ``protect_vault`` stops at the risk ``unlocked_store`` if the
          agents'' key can destroy every store, and at ``writing_kit_key`` if the
          kit has a key that can delete. The installed agents keep running. Enable
          Object Lock, use the printed policies and set ``vault_kit_store_credentials``,
          or accept the risks once in ``custodes_accept_risks``. After you have given
          the kit its own key, replace the agents'' key, which the earlier copies
          of the kit still have.'
        - 'Backups: an agent with a heartbeat also exits with 1 if it cannot send
          the heartbeat, or if the heartbeat reports a failed restore test or log
          archive. A script that needs only the snapshot can test for ``"result":
          "success"`` in the output of ``--json``.'
        - 'Backups: in ``vault_snapshot`` and ``protect_vault``, a node whose ``api_addr``
          has its own name gets a new secret ID, which works only from that node''s
          subnets. Run the playbook again after you move a node to another subnet,
          or set ``vault_snapshot_bound_cidrs``.'
        - 'Backups: once the agents have a ``log_key``, the result of a restore test
          or of ``prove_vault`` counts only if that run has the key too. Run ``prove_vault``
          in the kit. If you deploy the role ``vault_restore_test`` yourself, add
          the kit''s ``log_key`` to its store.'
        - 'Backups: the Secret of the CronJob gets the ``log_key``. If you apply the
          files of ``protect_vault`` yourself, apply the Secret together with the
          manifest.'
        - 'Backups: the installation of an agent fails at its end if the agent cannot
          write to the directory that node_exporter reads. Give node_exporter the
          directory that the result names, or set the role''s ``..._metrics_directory``.
          It also fails once if it cannot move the overrides of an earlier unit. Move
          them by hand.'
        - 'Backups: the playbook ``snapshot_vault`` and the module ``vault_raft_snapshot``
          flag a snapshot after a mass deletion, and then fail. If the deletion was
          intended, set ``vault_snapshot_accept_flagged`` or ``accept_flagged`` for
          one run.'
        - 'Backups: the role ``vault_snapshot`` now moves an agent from ``/var/backups/vault``
          to ``vault_store``, if that variable is set. To keep the directory, name
          it in ``vault_snapshot_destinations``.'
        - 'Backups: with ``--json``, the agent prints ``remarks`` in place of ``warnings``.
          Its journal has ``Open point:`` and ``Note:`` in place of ``Warning:``.'
        - 'Comparison: if key shares open the snapshots, ``vault_diff_depth=objects``
          starts no server, and also lists identities and hidden fields. Its ``kind``
          and its field names are then those of the stored entries, so select the
          rows of ``vault_diff_json`` by ``path`` and ``status``.'
        - 'Drills: a drill or a rehearsal fails at its end, and reports that to its
          heartbeat, if a part passes with a finding. Examples are an unusable snapshot
          or archived log, a wrong key share, a missed ``vault_rpo``, a defect on
          a host that the part has not covered, and a failed cleanup. It also fails
          if the loss of data is not known. Repair the cause that the run names. The
          verdict in the record is unchanged.'
        - 'Drills: a part fails for what ``assess_vault``, ``assess_monitoring`` or
          the search of the hosts knows about it, such as a silence that covers real
          alerts. Run these assessments or a rehearsal before the next drill. ``monitoring_assess_skip``
          omits a row that you accept.'
        - 'Drills: a rehearsal fails if a drill would refuse or abort: without ``dr_drill_alertmanagers``
          or ``dr_drill_environment``, with an invalid window, or with a standing
          page. Give the rehearsal the drill''s variables, and silence the alert or
          add it to ``dr_drill_abort_ignore``.'
        - 'Drills: a run fails at its end, and reports that to its heartbeat, if a
          hook fails, a failover has an open point, the stores cannot be read for
          the report, or the kit cannot take the signing key or the first plan. Repair
          the cause that it names. For a read-only kit, set ``dr_drill_signature``.'
        - 'Drills: the webhooks of a drill choose their proxy as all other requests
          do. Loopback addresses need no entry in ``no_proxy``, and never use the
          proxy.'
        - 'Escrow: ``escrow_vault_snapshot`` fails on a host without a sandbox, and
          so do a restore test, a proof and a comparison. The restored copy could
          revoke credentials that were still in use. Use a Linux host with bubblewrap,
          and with root or unprivileged user namespaces. Remove the option ``isolation_ensured_by``
          from ``vault_secrets_node`` and ``vault_restore_test_node``: it no longer
          exists.'
        - 'Host detection: ``deploy_host_detection`` fails at its end if it cannot
          save its summary. Set ``host_detection_rollout_directory`` to a writable
          directory.'
        - 'Host detection: a finding has the SHA-256 only of a compiled program, and
          never that of the earlier content. For another file, run ``sha256sum`` on
          the host. The ID of an open finding with a hidden part changes once, so
          run ``assess_hosts`` again before you accept it. With ``ansible-pull``,
          or if AWX installs new hosts in a job of their own, set ``host_detection_digest_key``.'
        - 'Host detection: a host that was set up without checks now checks the Vault
          nodes and the log backend that it reaches. To keep it without checks, set
          ``host_detection_infrastructure`` to ``{}``.'
        - 'Host detection: the deployment fails if it cannot derive the checks of
          Vault and of the log backend from the inventory. Correct the variable that
          it names, or set ``host_detection_infrastructure``.'
        - 'Key shares: a module stops if no pipe can take its key shares, so that
          Ansible may write them to a temporary file. Run the task on the controller
          without ``become``, or add ``key_shares_on_disk`` to ``custodes_accept_risks``.'
        - 'Logs: ``deploy_log_pipeline`` and ``prove_log_pipeline`` fail if a backend
          cannot be searched. Give it search options in ``log_pipeline_search``, or
          set it to ``false`` there. A failed proof now fails the whole run, and not
          only its host.'
        - 'Logs: ``deploy_log_pipeline`` and the role ``fluent_bit`` stop before they
          change a host that ships logs with its own Fluent Bit, also if a script
          starts it. To replace that pipeline without a terminal, add ``replace_fluent_bit``
          to ``custodes_accept_risks``.'
        - 'Logs: ``deploy_log_pipeline`` fails if the template of ``fluent_bit_indices``
          does not apply to the existing index. Choose a new index name, or remove
          the entry. With ``--check``, it also fails if a host cannot reach a backend.
          Repair that connection.'
        - 'Logs: a ``syslog`` or ``opentelemetry`` input beyond loopback without ``client_ca_file``
          is the risk ``open_log_listener:PORT``. Give the senders their certificates
          before you set ``client_ca_file``, or their lines are refused. A copy in
          S3 beyond loopback is the risk ``unverified_s3_copy``. To keep either, add
          its name to ``custodes_accept_risks``. Until then, the installed pipeline
          keeps running.'
        - 'Logs: a pipeline that was installed with ``/var/log/fluent-bit-buffer``
          and queues of 5 GB gets the defaults of a new one, which are ``/var/lib/fluent-bit/local``
          and 3 GB. To keep the old values, set ``fluent_bit_local_directory`` and
          ``fluent_bit_queue_max_bytes``. The files in the old directory stay, but
          ``prove_log_pipeline`` no longer reads them. A host that stores more than
          a new limit allows stops with the risk ``stored_lines_deleted``. The run
          cannot see the backlog of pods, so it stops with that risk whenever one
          of their limits falls. When both backends have caught up, add that name
          to ``custodes_accept_risks``.'
        - 'Logs: a run that writes a new configuration stops at options that lose,
          repeat or misattribute lines, or that have no effect. Correct the option,
          or add the name from the message to ``custodes_accept_risks``: ``duplicate_lines``,
          ``forged_origin``, ``misread_pattern`` or ``ignored_log_option``.'
        - 'Logs: an ``es`` output with an API key is refused, because Fluent Bit loses
          the lines that the server rejects, and counts them as delivered. Create
          a user that may write to the index, set ``user``, and put the password in
          the secret that ``token_env`` names. The installed pipeline keeps running
          until then, and its queued lines are sent with the password. Revoke the
          key afterward. Start the period of an account after this change, because
          a refill would repeat the earlier lines.'
        - 'Logs: an account or a collection fails if lines of the period still wait,
          cannot be checked, or may have been rotated out of the local copy. Run it
          again when the queues are empty, with a shorter period, or with ``log_pipeline_retention``.'
        - 'Logs: in Kubernetes, a run without a terminal fails if it only wrote the
          files. Set ``fluent_bit_manifest_apply`` to ``true``, or to ``false`` if
          you apply the files yourself.'
        - 'Logs: the redaction rules ``vault_token``, ``aws_key``, ``authorization``,
          ``jwt``, ``url_password`` and ``private_key`` apply by default, on hosts
          and in pods, and ``fluent_bit_redact`` adds to them. They need more CPU
          time (see ``docs/reference/benchmarks.md``). To apply only your listed rules,
          add ``no_defaults`` to the list. Lines that are already stored keep their
          secrets. Upgrade the canary first, because an older one does not raise ``VaultAuditLogRaw``
          for an entry whose token was redacted.'
        - 'Logs: the role ``fluent_bit`` refuses a ``fluent_bit_repository`` with
          a token in its path, which it has shown and has written to a file that every
          user can read. A UUID or a hash there counts as a token too. Add such a
          repository yourself, set the variable to an empty string, and replace a
          token that you have used.'
        - 'Logs: without ``fluent_bit_inputs``, a pipeline that reads only the journal
          now also reads the alerts of host detection, and on a Vault node the audit
          log. To ship only the journal, set ``fluent_bit_inputs`` to ``[{type: journal}]``.'
        - 'Lost window: ``review_lost_window`` fails if it cannot read a source or
          a part of the cluster, or if only you can repeat a withdrawal. Without ``vault_lost_window_until``,
          it also fails while withdrawn access is valid again, so do not let a script''s
          repair depend on that exit code. The repair stops if an excluded actor matches
          no change: correct ``vault_lost_window_exclude_actors``.'
        - 'Modules: ``vault_raft_restore`` stops at a snapshot of the other product,
          unless ``custodes_accept_risks`` has ``other_product``. It fails after the
          restore if a node in ``nodes`` does not serve the data. To judge ``nodes_problem``
          yourself, let ``failed_when`` ignore the ``error_type`` ``OpenPoints``.'
        - 'Modules: a result has ``remarks`` in place of Ansible''s ``warnings``,
          and an open point fails the task. To go on anyway, set ``failed_when: result
          is failed and result.error_type != ''OpenPoints''``.'
        - 'Monitoring: ``alertmanager_routes`` stops before a change if Alertmanager
          would reveal a receiver''s secret. Upgrade Alertmanager, or add ``exposed_receiver_url``,
          ``exposed_receiver_option`` or ``exposed_telegram_token`` to ``custodes_accept_risks``.'
        - 'Monitoring: ``assess_monitoring`` no longer reports ``paged`` with a bound
          that is too short, so ``monitoring_assess_fail_on`` can fail a run that
          passed. Give your routes ``group_by: [''...'']``, set ``monitoring_rules_expected_targets``,
          and assess your own rules on the host of a Prometheus 2.53 or newer.'
        - 'Monitoring: ``assess_monitoring``, ``test_alert_delivery`` and the drill
          read that login with ``become`` on the servers. Without that right, or without
          the inventory, set ``monitoring_username`` and ``monitoring_password``,
          and for the drill ``url_username`` and ``url_password`` in ``dr_drill_alertmanager_options``.'
        - 'Monitoring: ``custodes canary --run`` exits 1 if it cannot send its heartbeat,
          save its report or revoke a lease, and ``custodes watchdog --run`` if it
          cannot check a server. Before the upgrade, run both with ``--last``, and
          fix what they report.'
        - 'Monitoring: ``deploy_monitoring`` and its roles finish their work and then
          fail if a part is open: a job that the alerts ignore or that lacks their
          metrics, a target without a first scrape, an alert that cannot be evaluated,
          a node_exporter without its port or textfile directory, or a canary''s login
          that was not revoked. Run the playbook once by hand, and follow its open
          points.'
        - 'Monitoring: ``deploy_monitoring`` fails if its final assessment cannot
          run. On Kubernetes, install ``promtool`` on the controller.'
        - 'Monitoring: a Prometheus or Alertmanager that the roles install demands
          a generated login, and restarts once. Run ``deploy_monitoring`` without
          ``--limit``. Then give the user ``custodes`` and the password in ``/etc/custodes/monitoring/password``
          of the servers to your own clients: Grafana, a federating Prometheus, other
          senders of alerts, health checks of a load balancer, and ``amtool`` on other
          hosts (``--http.config.file``). To keep a server open, set ``monitoring_rules_login``
          or ``alertmanager_routes_login`` to ``false``.'
        - 'Monitoring: alerts with the same diagnosis share a runbook, and their ``runbook_url``
          names the shared page. The links of installed rules still lead there. If
          ``monitoring_rules_runbook_url`` or ``custodes_docs_url`` names your own
          copy of the runbooks, update that copy before you run ``deploy_monitoring``.'
        - 'Monitoring: if ``host_detection_infrastructure`` lists such a server, run
          ``deploy_host_detection`` before ``deploy_monitoring``. The new scanner
          counts HTTP 401 as healthy.'
        - 'Monitoring: in ``alertmanager_routes``, receivers follow no redirect. Give
          each receiver its final URL, and run ``test_alert_delivery``. Before Alertmanager
          0.28, a ``url`` with a password or a token is the risk ``exposed_receiver_url``
          too.'
        - 'Monitoring: in ``monitoring_rules``, the alert ``HostDetectionBlindSpots``
          is named ``HostDetectionBlind`` on every server. Change that name in ``monitoring_rules_overrides``,
          and in your routes, inhibit rules and silences. The filter ``monitoring_rules``
          no longer has the option ``installed``.'
        - 'Monitoring: on Kubernetes, ``deploy_monitoring`` fails if a workload is
          lost or cannot be scraped, or if no operator can answer its question. List
          such a workload in ``monitoring_kubernetes_ignore``. To write only the files,
          set ``monitoring_rules_kubernetes_apply=false``.'
        - 'Monitoring: the roles stop at the risk ``clear_text_login`` if another
          host will send the generated login to a server that they install. If ports
          9090 and 9093 are in a trusted network, add that name to ``custodes_accept_risks``
          in the inventory.'
        - 'Monitoring: with ``alertmanager_routes_install``, an Alertmanager that
          was set up without peers now gets the group ``alertmanager`` as its peers,
          and restarts once. Open port 9094 between them, or set ``alertmanager_routes_peers``
          to ``[]``.'
        - 'PKI: ``trust_store`` fails if the system''s bundle has a damaged certificate,
          or if a hook of ``update-ca-certificates`` fails. Repair that file or hook.'
        - 'PKI: a renewal is undone if a certificate loses a name or its use for clients,
          or a listener loses TLS 1.2. To allow that, list its file and its port in
          ``ca_rotation_leave_out``.'
        - 'PKI: a rotation or recovery fails at its end if certificates or files of
          the old root remain, if a server that verifies clients is unreachable or
          refuses every test certificate, or if ``recover_ca`` gets ``ca_rotation_retire``.
          Finish that work, or list it in ``ca_rotation_leave_out``.'
        - 'PKI: a rotation or recovery stops for a file that pins a key of the CA.
          Remove the pin, or list the file in ``ca_rotation_leave_out``.'
        - 'PKI: a rotation or recovery stops for a service that connects to a server
          of the CA, and that is older than its roots. Add the printed ``ca_rotation_restart``,
          restart the service yourself, or list it in ``ca_rotation_leave_out``.'
        - 'PKI: a rotation or recovery stops if its token cannot read the roles of
          the auth method ``cert``. Extend the token, or accept ``unseen_logins``.'
        - 'PKI: a rotation or recovery with ``ca_rotation_endpoints`` checks the same
          users of the old root as any other run, and no longer only the listed servers.
          It stops at open users, an unknown lost root, an unknown successor of an
          intermediate, and certificates that the retirement makes invalid. Name the
          users that you do not move in ``ca_rotation_leave_out`` or ``ca_rotation_retire_without``,
          and a lost root that the run cannot find in ``ca_rotation_old_file``.'
        - 'PKI: a rotation stops if the new root would lose the old issuer''s own
          URLs or settings. Set them in ``ca_rotation_activate_tasks``, or accept
          ``lost_issuer_settings``. A retirement, also by ``ca_issuer``, stops if
          it cannot see all intermediates. Extend the token, or accept ``unseen_intermediates``.'
        - 'PKI: a run fails at its end if an entry of ``ca_rotation_files`` or ``ca_rotation_restart``
          matches nothing. Correct or remove the entry.'
        - 'PKI: the default of ``ca_rotation_directories`` also has ``/usr/local/bin``,
          ``/usr/local/sbin`` and ``/var/spool/cron``, so a plan can list further
          users. Handle them as it says, or set the variable to the earlier list.'
        - 'Proof: ``prove_vault`` fails if it has not tested the key shares or the
          escrow snapshot, if it has rejected a newer snapshot, or if an upgrade is
          ``unknown``. Without a terminal, set ``vault_key_shares``.'
        - 'Recovery: ``--check`` no longer fails for a cluster with data only because
          ``vault_recovery_confirm`` is missing. To detect such a cluster, use ``vault_health_info``.'
        - 'Recovery: ``rebuild_vault`` stops at a configuration snapshot that it cannot
          authenticate, which includes those of earlier releases, and shows its units
          and programs. Take a new one and give the run the ``log_key``, or accept
          the risk that it prints. For the files of other programs, use ``configuration_snapshot_fetch``.'
        - 'Recovery: ``recover_vault_quorum`` stops at a risk if a reachable lost
          node has newer data than every survivor. It discarded these writes. Start
          that node instead. To recover without its writes, add ``-e custodes_accept_risks=newer_data:HOST``.'
        - 'Recovery: ``rto_met`` in the record is never ``true`` while the nodes have
          temporary certificates. It is ``null``, or ``false`` once the objective
          has passed. A rehearsal that must meet the objective needs ``vault_server_tls_cert``.
          To judge only the time until the secrets were readable, compare ``rto_seconds``.'
        - 'Recovery: a recovery stops at the risk ``possible_copy`` if the cluster''s
          name or all of its nodes have changed suddenly, and no recovery explains
          that. It could restore the data of a test copy before. ``recover_vault_secrets``
          stops at ``other_cluster``. Name the right snapshot, or accept the risk.'
        - 'Recovery: a recovery, a quorum recovery, a failover and a replacement fail
          after their work if a part does not work or could not be checked, such as
          an audit device, a plugin, a database connection, a static role, a namespace
          or a voter. A repeated recovery then fails, too. To tell that from a failed
          restore, test for ``status: recovered`` in the record, and read its ``remarks``.
          Give your own login the policy in ``roles/vault_recovery/README.md``. With
          namespaces or databases, run ``protect_vault`` again, so that the kit''s
          login may check them.'
        - 'Recovery: a restore through the API no longer stops the other empty nodes.
          It restores on all nodes, and then restarts them. Leave ``vault_recovery_method``
          at ``auto``, and give the hosts room for the snapshot in ``/var/tmp``, so
          that the playbook writes their data directories.'
        - 'Recovery: a success removes the folder ``downloads`` and the keys of all
          its temporary clusters, and ``rebuild_vault`` removes the decrypted configuration.
          The file in the record''s ``snapshot.path`` is therefore missing if it was
          a download. To keep that snapshot, fetch it with ``vault_snapshot_fetch``.'
        - 'Recovery: if the kit''s key only reads, a takeover without a terminal needs
          the agents'' key in ``vault_store_credentials``. A takeover tests that key
          before the first change, and does not give the agents a key that cannot
          write.'
        - 'Recovery: in ``next_steps`` of the record, a step that only the operator
          can take has the kind ``handover`` in place of ``repair``. Read ``required_actions``
          for both kinds. Read ``remarks`` in place of ``variable_warnings``.'
        - 'Recovery: in ``passed_over``, a snapshot whose age key is missing has the
          reason ``encrypted`` in place of ``damaged``. Test for both values.'
        - 'Recovery: in ``recover_vault``, a second run within 24 hours reads the
          canaries before it reports that there is nothing to do. It fails with an
          open point if it cannot read them. Give that run the canaries, and the login
          or the key shares, of the first one.'
        - 'Recovery: leases of unknown expiry in a snapshot that is older than five
          minutes are the risk ``leases``. Key shares that ``replace_vault_node``
          cannot test are the risk ``key_shares``. Add these names to ``custodes_accept_risks``.'
        - 'Recovery: step 3 is named ``Prepare the nodes``. The record of written
          nodes has ``Write the data directories`` in place of the steps ``Initialize
          a temporary cluster`` and ``Restore the snapshot``. Test for ``status``
          in place of the name of a step.'
        - 'Recovery: the journal has format 3. This release resumes the journals of
          earlier ones, but they cannot resume its journal. Finish a recovery with
          the release that last ran it, or with a newer one.'
        - 'Recovery: with a ``log_key``, ``latest`` skips a snapshot that is not authentic
          if an earlier one is, and a recovery without a terminal stops. Give the
          key to each job that writes manifests into the store. Otherwise, name the
          snapshot, or accept the risk ``older_state:NAME`` or ``unauthentic_snapshot:NAME``
          that the run prints.'
        - 'Recovery: with the kit''s own inventory, ``recover-vault.yml`` stops if
          no node and no SSH server answers within 3 seconds, and names the command
          for new hosts. If the way to your hosts is slower, add ``-T 30``.'
        - 'Recovery: without a terminal, a recovery or a failover stops if the store
          has a newer flagged state, a mass deletion, or a newer state whose ``log_key``
          or age key the run lacks. It also stops if it may restore older data because
          of a damaged snapshot, a damaged log or an unreachable store. Give that
          key, name the snapshot or the time in ``vault_recovery_snapshot``, or accept
          the risk ``older_state:NAME`` that the run prints.'
        - 'Recovery: without a terminal, every recovery, a failover and a replacement
          stop at an old kit and at moved backups. Use the newest kit, or add ``old_kit``
          or ``moved_backups`` to ``custodes_accept_risks``.'
        - 'Restore test: ``custodes restore-test --run`` exits with 1 if it cannot
          read the earlier results in a store, or cannot write its own. Give the test
          that access to each store.'
        - 'Servers: ``deploy_vault`` fails if an initialized Vault does not write
          ``vault_server_audit_file``, and the role cannot enable the device. Log
          in or set ``vault_server_auth``, and run it once without ``--limit``.'
        - 'Servers: ``deploy_vault`` fails if it cannot verify that OpenBao''s standby
          site follows, because the active site is sealed or down. Run it again when
          that site serves requests.'
        - 'Servers: the role ``vault_server`` no longer keeps using ``/opt/vault/releases``
          on a host that has its releases there. The next deployment installs the
          release in ``/usr/local/lib/vault-releases``, and may restart the nodes
          one at a time. To keep the directory, set ``vault_server_releases_directory=/opt/vault/releases``.'
        - 'Servers: without a login that can list the mounts, ``deploy_vault`` stops
          before a version that removes built-in plugins, and fails after any other
          upgrade. Log in, or set ``vault_server_auth`` or ``vault_server_accept_dead_mounts``.'
        - 'Single secrets: ``recover_vault_secrets`` fails, also in check mode, if
          a path is not found, needs another run, or cannot be restored. The playbook
          still restores the other objects. Remove such paths from ``vault_secrets_paths``.'
        - 'Single secrets: ``vault_secrets_confirm`` must have the number of all restorable
          objects, with keys, mounts and settings. A ``*`` and a deleted auth method
          also select identities. A smaller number stops the run, which prints the
          right value. To restore fewer objects, select fewer paths.'
        - 'Single secrets: a snapshot that must be authentic, but is not, is their
          source only if ``vault_secrets_snapshot`` names it.'
        - 'Single secrets: settings and roles are compared by their stored entries.
          Give the token ``read`` on ``sys/storage/raft/snapshot``, and the run the
          key shares. Otherwise, a hidden secret is ``unknown``, and a write to its
          object is a risk. If a hidden secret differs, list the object in ``vault_secrets_old_secrets``
          or ``vault_secrets_live_secrets``.'
        - 'Single secrets: what a client needs and has not returned fails the run,
          such as the secret IDs of a deleted AppRole.'
        - 'Single secrets: without a terminal, ``recover_vault_secrets`` stops if
          an object may grant access: list the wanted ones in ``vault_secrets_confirm_grants``,
          or set it to ``[]``. For a snapshot of a copy with another name, set ``vault_secrets_allow_other_cluster``.'
        - fluent_bit - a logrotate rule with ``copytruncate`` for a file that an input
          reads is the risk ``copytruncate``. Use ``create``, and make the program
          reopen its log file. A rule that compresses such a file immediately with
          bzip2, lz4, xz, zip or zstd is the risk ``unreadable_rotation``. Add ``delaycompress``.
          To keep either rule, add its name to ``custodes_accept_risks``. Until then,
          the installed pipeline keeps running.
      bugfixes:
        - 'All jobs: a host with a name such as ``Web Server 1`` or ``web:prod`` is
          no longer read as a pattern, which skipped it or selected other hosts.'
        - 'All jobs: a playbook that needs key shares asks for them, names the threshold,
          and asks again after a wrong share. With auto-unseal and no escrow snapshot,
          each correction in ``prove_vault`` and ``recover_vault_secrets`` starts
          a new isolated node.'
        - 'All jobs: modules that need no login, such as ``vault_unseal``, ignore
          the login options in the ``module_defaults`` of the action group, instead
          of failing.'
        - 'All jobs: printed commands work with a quote in a name, and files whose
          names are not UTF-8 can be restored and changed.'
        - 'All jobs: two runs that copy large files to one host at the same time no
          longer delete each other''s files.'
        - 'Backups: ``assess_vault`` reports a timer that never starts the agent again,
          a service that systemd skips, and a failed last run.'
        - 'Backups: ``list_vault_snapshots`` reads each manifest once. A long list
          read each one about twenty times.'
        - 'Backups: after a restore by hand and an election, the retention could delete
          the last snapshot from before the restore. The last snapshot of each Raft
          term now stays for 30 days, so a store can hold up to 64 more snapshots.'
        - 'Backups: if the kit lacked a log backend, the advice was to run ``protect_vault``,
          but the kit''s ``protect-vault.yml`` added nothing. The advice is now a
          command with your inventory, and the kit''s page says which changes need
          that inventory.'
        - 'Backups: the agent of a standby tests its login and its stores in each
          run. A failure fires ``VaultSnapshotFailed``, and ``assess_vault`` reports
          it. ``custodes snapshot --check-access`` runs that test.'
        - 'Backups: the agent uploads the server''s program again if a store has lost
          it, and ``assess_vault`` reads that program instead of its record.'
        - 'Backups: the kit''s ``protect-vault.yml`` uses the kit''s node if ``VAULT_ADDR``
          serves no requests, such as the address of a lost node.'
        - 'Drills: an endpoint passed the part ``certificates`` if another endpoint
          of its host got a new certificate. It now fails if it keeps a certificate
          that the renewal has replaced. If the forced renewal leaves its certificate
          alone, it counts as not covered.'
        - 'Drills: the part ``logs`` fails for a Fluent Bit that would not start after
          a reboot, and for an audit file that Vault no longer writes.'
        - 'Drills: the part ``vault`` and ``prove_vault`` run the saved program, and
          fail if a file of the kit or a saved program is missing or damaged.'
        - 'Drills: the summary shows a test alert that was not seen at its receiver
          as ``accepted``, as the report does. A rehearsal says that it has checked
          only a part''s prerequisites.'
        - 'Logs: ``deploy_log_pipeline``, ``prove_log_pipeline`` and the drill passed
          although Fluent Bit could not read a file of an input, such as Vault''s
          audit log. They now fail, and name the file.'
        - 'Logs: ``fluent_bit_state=absent`` gives a host its earlier Fluent Bit service
          back, with its unit, and enabled and running as before. It no longer removes
          a unit that you wrote after the deployment.'
        - 'Logs: redaction keeps JavaScript stack frames, words after ``Bearer``,
          a port before a mail address, and the text after a mention of a PEM header.
          It now removes more forms of ``Authorization`` headers, AWS secrets, JWTs
          and database passwords, and the last line of a private key inside JSON or
          logfmt.'
        - 'Logs: the account and the review of a lost window no longer use BLAKE2,
          which Python refuses in FIPS mode.'
        - 'Logs: the account compares every line by its time and its whole record,
          so duplicates hide no loss, and a refill sends lines that differ only in
          a field. It therefore reads the whole period from each backend. Lines that
          a backend has changed are not checked, and are an open point.'
        - 'Logs: the account no longer reports as missing the lines with their own
          ``@timestamp``, a young backlog, or the rest of a short page. It reads long
          lines, many lines with one timestamp, and periods of 30 days from Loki,
          and waits for the refresh of an index.'
        - 'Logs: with redaction, a client of Vault could make an audit entry unreadable,
          and remove the HMACs of the next 200 entries. The rule ``key_value`` now
          keeps Vault''s HMACs in every input.'
        - 'Monitoring: ``assess_monitoring`` counts a time interval that mutes a route,
          also if it does not apply during the assessment.'
        - 'Monitoring: ``deploy_monitoring`` no longer assesses a Prometheus from
          which ``monitoring_rules_state=absent`` has removed the alerts.'
        - 'Monitoring: ``deploy_monitoring`` shows the selected rules in one line
          for each server, and no longer ends with its own command.'
        - 'Monitoring: ``test_alert_delivery`` fails if a receiver in ``alert_delivery_receivers``
          has no integration. It passed without testing that receiver.'
        - 'Monitoring: a reload of Alertmanager ends the proof of a receiver, whose
          URL may have changed.'
        - 'Monitoring: an installed Vault, a stopped Fluent Bit or a Loki that is
          down at the first ``deploy_monitoring`` pages immediately, and not after
          a day.'
        - 'Monitoring: restarts of Fluent Bit by ``deploy_log_pipeline`` fired ``LogPipelinePrimaryLagging``,
          ``LogPipelineSecondaryLagging`` and ``MonitoringTargetFlapping``. A restart
          of Prometheus or Alertmanager counted as one more failure in five other
          alerts.'
        - 'Monitoring: the canary and ``review_lost_window`` also report an audit
          device with ``log_raw`` if the log pipeline has redacted its tokens.'
        - 'Monitoring: the role''s routes also group warnings by ``job``, so the warning
          of a second job does not wait for ``group_interval``.'
        - 'Monitoring: the runbook link of the alert ``HostDetectionBlindSpots``,
          which 1.0.0 has installed, works again.'
        - 'PKI: a certificate that a listed endpoint serves no longer counts as an
          open user.'
        - 'PKI: a rotation checks the servers with STARTTLS, such as PostgreSQL. It
          retired a root although they still served a certificate of it.'
        - 'PKI: a rotation no longer reloads the node exporter for the files of Prometheus.
          It starts a unit again that a reload has ended.'
        - 'PKI: the collection''s own services and CA files are no longer open users
          of a root.'
        - 'PKI: the roles of the auth method ``cert`` follow a rotation. They refused
          every renewed certificate.'
        - 'PKI: the search names a damaged Java keystore, which could exhaust the
          host''s memory.'
        - 'PKI: the search reads the roots of clients in home directories, such as
          ``~/.postgresql/root.crt``.'
        - 'Recovery: ``recover_vault_quorum`` repairs the Raft member list if the
          nodes return with new addresses or a new ``node_id``, and elect no leader.
          It reported that the quorum was not lost. A surviving node, and the node
          that a failover promotes, are stored with their present address.'
        - 'Recovery: a rebuilt server starts only after fapolicyd has loaded the trust
          of its programs. It also trusts a saved CA that the system''s update command
          leaves out.'
        - 'Recovery: a recovery no longer reports too small a loss if a node''s clock
          was ahead. If the store got the data before its date, the plan and the lost
          window begin at that time, and ``rpo_seconds`` is null.'
        - 'Recovery: a restore onto a cluster with another key threshold restarts
          the nodes, and unseals them. It failed, and blamed the right key shares.'
        - 'Recovery: a resumed ``recover_vault_quorum`` no longer takes a survivor''s
          cluster port for that of a lost node with the same IP address. Its plan
          no longer asks for one key share if the threshold is unknown.'
        - 'Recovery: an escrow snapshot with later writes from the second of the restored
          state was missing from ``passed_over``, and a recovery without the seal
          key did not choose it. Each item of ``passed_over`` now has the Raft ``index``.'
        - 'Recovery: in ``recover_vault``, empty inventory nodes with the same ``node_id``,
          or with a leftover ``raft/peers.json``, are refused before any change. They
          could not join, or could form a second cluster.'
        - 'Recovery: in ``recover_vault``, if no manifest lists the snapshot''s audit
          devices, the inventory hosts check them after the restore. A node that cannot
          log, and therefore cannot take over from the leader, is an open point.'
        - 'Recovery: the archived log in a directory is read after the Raft index
          has passed one million. Its segments were intact, but a recovery refused
          their long names, and used only the snapshot.'
        - 'Recovery: the check for a running source cluster asks every member that
          the snapshot lists. It passed if only the node that took the snapshot was
          down. If the address of a member is unknown, the result is ``not checked``.'
        - 'Recovery: the checks after a restore include the mounts and the database
          connections of child namespaces.'
        - 'Recovery: when a recovery or a failover sets a node''s data aside, it moves
          or copies only ``vault.db``, ``raft/`` and ``node-id``. It also moved certificates
          and plugins out of the data directory, so that the server did not start.'
        - 'Recovery: with ``vault_recovery_store``, the default of ``vault_recovery_snapshot``
          is ``latest``, as with ``vault_store``.'
        - 'Recovery: with a snapshot that has no manifest, the playbook stops before
          the restore if a cluster runs at the address of a member of the snapshot.
          It noticed a running source cluster only after the restore.'
        - 'Servers: ``deploy_vault`` enables the audit device for ``vault_server_audit_file``
          with your own token if ``vault_server_auth`` is not set. It silently left
          Vault without that device.'
        - 'Single secrets: a restore keeps a live secret that no read returns, such
          as a rotated bind password, and no longer writes a masked URL. A deleted
          LDAP or GCP engine gets its credential back, and the aliases of an AWS role
          follow its new ID.'
        - 'Vault: ``deploy_vault`` stops if the file of a ``file://`` seal key has
          another key than in its previous run, unless that key is kept as ``previous_key``.
          The role records the checksums in ``seal-keys.sha256``, beside the configuration.'
        - 'Vault: ``recover_vault_secrets`` keeps the digits of a decimal number,
          such as ``1.10``, in the restored secret, in the safety copy and in ``vault_secrets_to``.
          It also no longer replaces a value that a client writes while the playbook
          stores the safety copy.'
        - 'Vault: a planned failover also blocks root''s clients on the old nodes,
          so no acknowledged write misses the last snapshot.'
        - 'Vault: a recovery ends with an open point if OpenBao''s archived log does
          not show the outcome of a transaction at the instant of the snapshot. The
          replay could take the wrong outcome without a report.'
        - 'Vault: after an interrupted upload, a recovery no longer takes a sealed
          node for a sign of the restore while the leader still has the previous data.
          It uploads the snapshot again.'
        - 'Vault: the replay of the archived log for ``latest`` uses the backup''s
          ``max_key_loss_percent`` to recognize a mass deletion. After a snapshot
          of an earlier release, it still uses 50 percent.'
        - 'Vault: with key shares, ``diff_vault_snapshots`` shows a KV secret that
          was deleted and created again, also if its version number is the same.'
        - fluent_bit - after a rotation while Fluent Bit was down, the unread lines
          are shipped even if no path matches the rotated name. A copied or gzipped
          file continues at its position.
        - fluent_bit - the ``journal`` input ships the units with ``LogNamespace=``,
          also the lines that their journals already have.
        - prove_log_pipeline - the account has an open point with the time of each
          rotation, truncation, full queue disk, discarded syslog message, rate limit
          of journald and removal of unread journal entries that may have lost lines.
          Run ``deploy_log_pipeline`` first, because the host records the rotations
          from then on.
      major_changes:
        - 'All jobs: exit code 0 means that nothing is open, and no job prints a warning.
          A harm before a change is a risk, which stops the run unless you accept
          it. An unfinished part is an open point, which fails the run at its end.
          Everything else is a note below the verdict. See ``docs/reference/results.md``.'
        - 'Intrusions: ``diff_vault_snapshots`` with ``vault_diff_intrusion`` lists
          the added access and the unchanged secrets, with their commands, and fails
          until none is left. ``vault_diff_stolen_keys`` covers stolen key shares,
          and ``vault_diff_close`` with ``vault_diff_reason`` closes a harmless row.'
        - 'Recovery: the playbook ``recover_vault`` writes the snapshot into the data
          directories of empty nodes in the inventory, and starts the servers on it.
          It needs no temporary cluster for that. Pods, a cluster that has data and
          untested server versions still use the server''s restore API. To use that
          API everywhere, set ``vault_recovery_method=api``.'
      minor_changes:
        - 'All jobs: each playbook and role sends the collection''s code to a host
          once in a run, and removes it when ansible-playbook exits, also after a
          failure.'
        - 'Backups: ``snapshot_vault`` authenticates its snapshot with the key of
          the kit or of ``vault_store``. ``vault_raft_snapshot`` has the option ``log_key``.'
        - 'Drills: the part ``logs`` sends one request without a token to each Vault
          node among its hosts, and must find the new audit entry in both backends.'
        - 'Logs: the alert ``LogPipelineFileUnread`` fires for a file that Fluent
          Bit does not read, and the metric ``log_pipeline_unread_files`` counts such
          files. Run ``deploy_log_pipeline`` and ``deploy_monitoring`` to get it.'
        - 'Modules: ``configuration_snapshot_fetch`` returns ``authentic``, ``sha256``
          and ``newer``.'
        - 'Monitoring: ``assess_monitoring`` reports each Prometheus and Alertmanager
          whose API needs no login.'
        - 'Monitoring: in ``watchdog``, a server can have a ``username`` and a ``password_credential``.'
        - 'Monitoring: the critical alert ``VaultAuditDeviceDisabled`` and the metric
          ``vault_snapshot_audit_devices_disabled`` report a disabled audit device
          after the next backup, without the canary. After an intended removal, run
          ``custodes snapshot --once --accept-flagged``. A backup in pods reports
          the device only in its log.'
        - 'PKI: a new root keeps the subject of the old root, and its common name
          gains ``ca_rotation_new``. ``ca_rotation_common_name`` still replaces that
          name.'
        - 'PKI: a rotation or recovery records what works, and compares after each
          step. One host of each kind goes first. At the first difference, the run
          puts back that host''s certificates, keys and CA files, reloads their services,
          and stops.'
        - 'Proof: the isolated node of restore tests, proofs, the escrow and single
          secrets starts on a data directory that is written from the snapshot. It
          needs no initialization and no upload. Vault Enterprise and untested versions
          still get the snapshot through the API.'
        - 'Recovery: ``install_vault_certificates`` takes key shares if you have no
          token that may sign. If the server refuses them, it shows the login that
          works despite the temporary CA.'
        - 'Recovery: a takeover writes ``authenticated_since`` into a kit that lacks
          it.'
        - 'Recovery: on a terminal, a recovery asks about a cluster with data, a snapshot
          of the other product, and a running source cluster. Without one, it prints
          the value of ``vault_recovery_confirm``, ``vault_recovery_allow_other_product``
          or ``vault_recovery_origin_isolated`` that accepts the risk.'
        - 'Recovery: the next steps after a recovery onto blank hosts, or after the
          replacement of a node, name the log shipper and the scanner that the new
          hosts lack.'
        - 'Recovery: the plan, ``snapshot.vouched_by`` in the record and the result
          of ``vault_snapshot_fetch`` say what vouches for the chosen state. ``list_vault_snapshots``
          shows which snapshots are authentic, and ``vault_snapshot_fetch`` returns
          ``unauthentic``.'
        - 'Single secrets: entities, groups, OIDC objects, password policies and the
          default issuer return. ``*`` names what cannot return.'
      release_summary: "Exit code 0 now means that nothing is open, and a known harm\
        \ stops a run before it happens. Snapshots are\nauthenticated and locked by\
        \ default. A recovery writes the data directories of empty nodes, and needs\
        \ no temporary\ncluster for them. After an intrusion, one command lists what\
        \ is still open. The internal plugins are gone.\n\n**Upgrade steps**\n\n-\
        \ Read the breaking changes and the removed features of each part that you\
        \ use. Each entry has its own step.\n- Run your scheduled jobs once by hand,\
        \ with ``--check`` where they support it. A job can now stop at a risk, and\n\
        \  then prints its name. Remove the risk, or add that name to ``custodes_accept_risks``.\n\
        - Run ``protect_vault``, and replace your copies of the kit. Earlier kits,\
        \ snapshots and records still open.\n- Run the other ``deploy_`` playbooks\
        \ that you use. ``deploy_vault`` restarts each node once.\n"
      removed_features:
        - 'All jobs: all modules, filters and lookups that were marked ``(Internal)``
          are removed, and so are the earlier name ``vault_raft_data_aside`` and the
          lookup ``renamed``. Use the roles and the playbooks that called them. The
          filters ``controller_path``, ``file_text`` and ``monitoring_rules`` stay.'
        - 'All jobs: the playbooks with hyphens, such as ``playbooks/dr-drill.yml``,
          are removed, except ``recover-vault.yml``. Write underscores in their paths.
          The playbooks in a recovery kit keep their names.'
        - 'All jobs: the variable ``vault_secrets_store`` is removed. Rename it to
          ``vault_store``, which also replaces the stores of a recovery kit. Outside
          a kit, ``vault_recovery_store`` overrides ``vault_store``. If you set that
          variable, pass the other store as ``-e vault_recovery_store=STORE``.'
        - 'All jobs: the variables ``vault_protect_key_shares``, ``vault_escrow_key_shares``
          and ``vault_recovery_key_shares`` are removed. Rename each to ``vault_key_shares``.'
        - 'All jobs: the variables of release 0.1.0 are removed. A playbook or a role
          stops at each of them, and names its successor. Rename ``dr_drill_dead_man_seconds``
          to ``dr_drill_rollback_after``, ``dr_drill_head`` to ``dr_drill_known_sha256``,
          ``dr_drill_host_detection_folder`` to ``dr_drill_host_detection_directory``,
          ``dr_drill_settle`` to ``dr_drill_alert_resolve_wait``, ``dr_drill_watchers_*``
          to ``dr_drill_monitoring_*``, ``fluent_bit_bound_bytes`` to ``fluent_bit_queue_max_bytes``,
          ``fluent_bit_buffer_*`` to ``fluent_bit_local_*``, ``log_pipeline_ask_from``
          to ``log_pipeline_query_host``, and ``trust_store_census*`` to ``trust_store_endpoint_scan*``.'
        - 'Assessment: the internal module ``vault_assessment_report`` is removed.
          Run ``assess_vault`` for the table and the page.'
        - 'Backups: five result keys are gone. In ``vault_snapshot_backup`` and ``custodes
          snapshot --json``, read ``skip_reason`` for ``skipped_because``, and ``verification_method``
          for ``proof``. In ``vault_snapshot_fetch``, read ``unreachable_stores``
          for ``unreachable``. In ``vault_snapshot_store_info``, read ``warnings``
          for ``lacks``. In ``vault_raft_snapshot_find``, ``problem`` was always null.'
        - 'Backups: the internal modules ``agent_install``, ``agent_files_info`` and
          ``vault_snapshot_access`` are gone. The role ``vault_snapshot`` does their
          work.'
        - 'Backups: the internal modules ``vault_recovery_kit`` and ``vault_recovery_kit_info``
          are removed. The playbook ``protect_vault`` writes the recovery kit. Existing
          kits work unchanged.'
        - 'Backups: the modules for stores no longer accept ``destinations``. Name
          the option ``stores``.'
        - 'Backups: the role ``vault_snapshot`` no longer replaces the units ``vault-snapshot.service``
          and ``vault-snapshot.timer``. If a host still has them, disable and delete
          them, and move their drop-ins to ``custodes-snapshot``.'
        - 'Drills: in ``drill_report``, the alias ``folder`` is removed. Use ``directory``.'
        - 'Drills: in the ``dr_drill_*_fault`` variables, replace ``folder`` with
          ``directory``, and ``undo`` in ``commands`` with ``rollback``.'
        - 'Drills: the drill part and tag ``watchers`` is removed, and a drill refuses
          that name. Use ``monitoring`` in ``dr_drill_parts``, ``--tags`` and ``--skip-tags``.
          Records with the earlier name still verify. In the metric ``custodes_drill_last_passed_timestamp_seconds``,
          use ``part="monitoring"``, and run a rehearsal, which rewrites ``dr_drill_metrics_file``.
          Until then, an overdue monitoring part fires ``DrillOverdue`` under both
          names.'
        - 'Drills: the internal modules ``drill_fault``, ``drill_part``, ``drill_record``
          and ``drill_step`` are removed, and so are the filters ``drill_cluster_state``,
          ``drill_fault_options``, ``drill_part_names``, ``drill_result``, ``drill_told``,
          ``resolved`` and ``vault_ports``. Use the playbooks ``dr_drill`` and ``verify_drill_records``.
          ``ansible-doc -t role custodes.security_dr.dr_drill`` describes the keys
          of a fault.'
        - 'Drills: the playbook ``schedule_dr_drill`` no longer removes the units
          ``dr-drill-rehearsal.timer`` and ``dr-drill-rehearsal.service`` of release
          1.0.0. If the controller still has them, run ``systemctl disable --now dr-drill-rehearsal.timer``,
          and delete both files from ``/etc/systemd/system``.'
        - 'Host detection: in ``host_detection``, ``host_detection_info`` and ``watchdog``,
          results, ``summary.json`` and the agent''s JSON output no longer repeat
          values under earlier keys. Read ``blind_spots`` for ``blind``, ``checked_at``
          for ``looked``, ``failure_seconds`` for ``silent``, and ``differences``
          for ``what`` in the evidence of a finding.'
        - 'Host detection: the metric ``host_detection_blind`` is removed. Use ``host_detection_blind_spots``.
          If an agent exports only the removed metric, run ``deploy_host_detection``
          before ``deploy_monitoring``.'
        - 'Host detection: the role ``host_detection`` no longer removes the units
          ``degraded-detection.timer`` and ``degraded-detection.service``. If a host
          still has them, disable the timer, delete both files in ``/etc/systemd/system``,
          and move their drop-ins to ``custodes-detection``.'
        - 'Logs: ``fluent_bit_local_keep`` is removed. Delete it from the inventory,
          and size the local copy with ``fluent_bit_local_max_bytes``. Pods, and hosts
          without a dead-letter queue, keep ten rotated files. If your pods keep more,
          copy the older files first.'
        - 'Logs: the key ``bound_bytes`` of a backend is removed. Use ``queue_max_bytes``.'
        - 'Monitoring: ``watchdog_patience`` is removed. Use ``watchdog_grace_period``.'
        - 'Monitoring: in ``alertmanager_alert``, the alias ``lasts`` is removed.
          Use ``duration``.'
        - 'PKI: in ``tls_endpoint_info``, the keys ``good``, ``looked_at``, ``verifies``
          and ``why`` of a certificate are removed. Use ``valid``, ``checked_at``,
          ``chain_valid`` and ``reason``.'
        - 'PKI: the options ``census`` and ``census_max_age`` of the module ``trust_store``
          are removed. Use ``endpoint_scan`` and ``endpoint_scan_max_age``. Instead
          of the option ``elsewhere``, use the role''s ``trust_store_configmap``.'
        - 'Recovery: ``vault_recovery_objective`` and ``vault_recovery_redundant_timeout``
          are removed. Set ``vault_recovery_rto`` and ``vault_recovery_redundancy_timeout``.'
        - 'Recovery: in ``recover_vault``, the details of the steps in a new record
          no longer have the keys ``index``, ``kept`` and ``not_used``. Read ``raft_index``,
          ``backup`` and ``skipped_snapshots``.'
        - 'Recovery: in ``vault_raft_restore``, the option ``lock`` is removed, because
          only ``vault_recovery_record`` returned its value. Leave it out.'
        - 'Recovery: the internal modules for a quorum recovery with your own tasks
          are removed. These are ``vault_quorum_preflight``, ``vault_raft_data_absent``,
          ``vault_raft_data_backup``, ``vault_raft_peers_info``, ``vault_raft_peers_json``,
          ``vault_raft_promote``, ``vault_pods_lock`` and ``vault_pods_peers_json``.
          Run the playbook ``recover_vault_quorum``.'
        - 'Recovery: the internal modules for a recovery with your own tasks are removed.
          These are ``vault_recovery_identity_info``, ``vault_recovery_lock``, ``vault_recovery_marker``,
          ``vault_recovery_node_check``, ``vault_recovery_postcheck``, ``vault_recovery_preflight``,
          ``vault_recovery_record``, ``vault_recovery_risk_info``, ``vault_origin_info``
          and ``vault_server_log_info``. Run the playbook ``recover_vault``, which
          also resumes their journal.'
        - 'Recovery: the module ``disk_space_info`` is removed. Use the fact ``ansible_facts.mounts``.'
        - 'Recovery: the module ``vault_token_revoke`` is removed. Send a request
          to ``auth/token/revoke-self``, as the example of ``vault_generate_root``
          does.'
        - 'Servers: the internal modules ``configuration_archive``, ``configuration_snapshot``,
          ``vault_audit_file``, ``vault_server_config``, ``vault_site_node``, ``vault_site_plan``
          and ``vault_step_down`` are removed. Use the playbooks ``back_up_configuration``
          and ``deploy_vault``, or the role ``vault_server``.'
        - 'Single secrets: the internal modules ``vault_escrow_snapshot``, ``vault_secrets_compare``,
          ``vault_secrets_restore``, ``vault_snapshot_diff_info``, ``vault_lost_window_review``,
          ``vault_lost_window_repair`` and ``vault_recovery_login`` are removed, with
          the filters ``comparison_page`` and ``lost_window_page``. Run the playbook
          ``escrow_vault_snapshot``, ``recover_vault_secrets``, ``diff_vault_snapshots``,
          ``review_lost_window`` or ``recover_vault_login``.'
      security_fixes:
        - 'All jobs: a task that fails before its module starts removes the pipe with
          the key shares. The pipe stayed readable for five minutes.'
        - 'All jobs: with ``VAULT_ADDR``, ``VAULT_TOKEN`` and ``BAO_TOKEN`` set, OpenBao''s
          token was sent to Vault. A server now gets only the token of its own family.'
        - 'Backups: ``vault_snapshot_fetch`` and ``custodes snapshot fetch`` find
          a snapshot that was deleted or overwritten in a versioned bucket, and a
          recovery finds such an escrow snapshot.'
        - 'Backups: in ``vault_snapshot``, syslog no longer gets the SHA-1 of a package
          list with a URL, which allowed guessing a weak password of a package index.'
        - 'Backups: in an S3 bucket with Object Lock, snapshots, the archived log,
          the escrow and the saved programs are locked by default, in the mode ``GOVERNANCE``
          and no longer than the retention keeps them. The locks of the newest escrow
          snapshot and of the saved programs outlast those of the snapshots. A key
          without the permission still backs up. The assessment counts the lock if
          the backup''s key has failed to lift it. The locks replace a default retention
          of the bucket only if that is shorter and has the same mode.'
        - 'Backups: the ``log_key`` also authenticates the results of restore tests
          and proofs, escrow snapshots and configuration snapshots. Run ``protect_vault``
          and ``back_up_configuration`` again. Results and escrow snapshots from before
          the key still count.'
        - 'Backups: the agents on hosts and in pods authenticate each snapshot with
          the store option ``log_key``, which ``protect_vault`` now always creates.
          ``latest`` is the newest authentic snapshot, and forged snapshots cannot
          make the retention delete authentic ones. The key of ``vault_store`` also
          applies to a directory or a URL in ``vault_recovery_snapshot``, and to ``vault_recovery_store``.
          Run ``protect_vault`` again, and replace the copies of the kit.'
        - 'Drill: the automatic rollback of a fault no longer writes the output of
          its command to the journal, where it was not redacted.'
        - 'Drills: the kit''s password is the passphrase of the kit''s signing key.
          The next drill encrypts an existing key, and its records stay valid. Earlier
          copies of the kit still have that key without a passphrase. To sign a record
          by hand, add the key to ``ssh-agent`` first.'
        - 'Host detection: the fingerprint, the ID and the evidence of a finding no
          longer let a reader guess a weak password in a changed file. The rollout
          gives all hosts one key for these digests, and keeps it in ``host-detection-rollout/digest.key``.
          Open findings keep their fingerprints, and acceptances stay. Change a weak
          password that was in the file of an earlier finding.'
        - 'Host detection: the return of a removed group member, account, SSH key,
          sudo rule, job or other file is a finding, and so is a new password of a
          member of a privileged group. Existing baselines stay valid. If you restore
          a deleted file, accept that finding.'
        - 'Lost window: the window ends at the restore, not at the first run of the
          recovery. After a rollback of a running cluster, access that was withdrawn
          in between stayed valid. If you have rolled back a cluster, run ``review_lost_window``
          again with its record.'
        - 'Monitoring: anyone who reached port 9093 or 9094 of an Alertmanager that
          the role installs could silence every alert, and on Debian 12 read the URL
          of its heartbeat. After the upgrade, replace that URL.'
        - 'Recovery kit: ``protect_vault`` asks for a key that only reads, and tests
          it. Its printed policy now also allows the assessment in the kit. It also
          tests the keys of the escrow stores, and removes the key of a former store
          if that can write.'
        - 'Vault: ``deploy_vault`` no longer shows the credentials of a URL in ``vault_server_package``.'
        - 'Vault: the role ``vault_server`` keeps the server''s environment in ``/etc/vault-environment``.
          After a package upgrade, Vault''s user could change it in the configuration
          directory, and so become root. Run ``deploy_vault``, which restarts each
          node once, and then ``protect_vault``.'
    fragments:
      - account.yml
      - all-jobs.yml
      - backups.yml
      - caveats.yml
      - drills.yml
      - host-detection.yml
      - logs.yml
      - monitoring.yml
      - pki.yml
      - recovery.yml
      - rotated-lines.yml
      - servers.yml
      - summary.yml
    release_date: '2027-01-09'
