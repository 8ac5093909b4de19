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
      release_summary: |
        A verdict now shows its evidence. The assessments of Vault, the monitoring and the hosts report ``unknown``
        where they had assumed success, and all playbooks warn about a misspelled variable. A recovery shows one short
        plan before its questions, offers both states after a mass deletion, and ends with the remaining work. Deleted
        transit, PKI and SSH keys can come back to a running cluster, and key shares open a KV secret in a snapshot
        without a server.

        **Upgrade steps**

        - Run ``protect_vault``, and replace your copies of the kit. An older copy runs its own release, so it cannot
          warn that it is old.
        - Repeat the ``pip install`` command on the controller. An AWS profile from ``aws login`` needs the new
          package ``awscrt``.
        - If a script reads the output of the kit's playbooks, set ``ANSIBLE_STDOUT_CALLBACK=default``. The exit codes
          and the records' fields stay.
        - On a terminal, the playbooks ask new questions: about a variable that looks misspelled, an old kit, and the
          state to restore after a mass deletion. A recovery also shows its plan before most questions. Adapt a job
          that answers the prompts.
        - The agents' metrics move to the textfile directory of the running node_exporter, unless you have set a
          directory other than the default. The backup agent makes that directory writable for its group, and replaces
          the group ``root`` with its own. If another tool manages the directory, let it keep that change, or the
          metrics stop.
        - The assessments are stricter, as the bugfixes below describe, so a job with a ``fail_on`` variable can begin
          to fail. Run each assessment once, and follow its fixes.
        - ``prove_vault`` fails if the controller cannot read the store, which a recovery needs. Give the kit that
          access.
        - Run ``deploy_host_detection``, so that findings show the changed lines. Baselines and acceptances stay
          valid, but open findings get new IDs. For a file that changed before the upgrade, the row has the whole
          file.
        - For a changed file, each entry of a finding's ``evidence.lines`` now begins with ``+``, ``-`` or ``@@``.
          Adapt the scripts and log queries that read this field.
        - Remove ``PrivateTmp``, ``ProtectHome``, ``InaccessiblePaths`` and ``PrivateNetwork`` from your drop-ins for
          ``custodes-detection.service``. They hide places from the scan, so the host now counts as blind, and
          ``HostDetectionBlind`` fires.
        - If ``host_detection_allow`` has an entry for the mount units of snapd, remove it. It would also allow any
          other unit with such a name.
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
      release_summary: |
        The playbooks now find out what they had to be told. A CA rotation lists what depends on the old root, a
        rehearsal finds the parts of a drill, the monitoring derives its targets from the inventory, and the log
        pipeline accounts for the lines of a period. A deleted mount or auth method of Vault comes back working. Read
        the upgrade steps first, because ``deploy_vault`` now rotates the audit file and deletes its oldest copies.

        **Upgrade steps**

        - Run ``protect_vault``, and replace your copies of the kit. An older kit recovers with ansible-core 2.22, but
          that version hides some of its names and paths. To read them, install the older ansible-core that the kit's
          own page names.
        - The controller's lock now installs ansible-core 2.22 with Python 3.13 or newer. Before you repeat the ``pip
          install`` command, move the values that are no secrets out of your encrypted files. See
          ``docs/reference/secrets-in-output.md``.
        - ``deploy_vault`` now rotates the audit log daily, and keeps 90 files. To keep more, cover the file in your
          own logrotate configuration first.
        - After a recovery onto new machines or a failover, ``required_actions`` in the record also has the steps that
          hand the cluster over. After a restore across a rekey, it has the step to rekey again. If a script fails on
          a non-empty list, let it look for the kind ``repair`` in ``next_steps``.
        - A time in ``vault_recovery_snapshot`` or ``vault_secrets_snapshot`` can now select a snapshot that is
          flagged for a mass deletion. Check the times that your scripts pass.
        - A pipeline, scanner or Alertmanager on a new host gets derived values, unless you set the variable. The
          further inputs of a new pipeline need a larger queue, so the role can refuse a
          ``fluent_bit_queue_max_bytes`` that was just sufficient.
        - If Alertmanager runs with the feature flag ``receiver-name-in-metrics``, run ``test_alert_delivery`` again.
          An earlier receipt cannot show a reload since its test, so it no longer counts.
        - ``rotate_root_ca`` and ``recover_ca`` now search the hosts, contact their TLS listeners, update the agents'
          CA files and restart Fluent Bit. To keep a port from being contacted, add it to ``ca_rotation_leave_out``.
        - ``dr_drill`` now searches the hosts of its inventory, and a rehearsal writes ``drill.yml``, which no drill
          uses unless you load it. The parts are stricter, so rehearse before the next drill. If a job on another host
          renews a certificate, add ``schedule: external`` to ``dr_drill_certificates_renew``. Each of
          ``dr_drill_alertmanagers`` now sends a test alert.
        - ``deploy_log_pipeline`` now compresses the local copy, which therefore holds older lines. If a script reads
          the rotated files of ``all.log``, let it read ``.gz`` files too. To keep plain files, set
          ``fluent_bit_local_keep`` to another number than 10. The restart of this upgrade can ship a file again that
          a program has renamed in the last ten minutes.
        - ``prove_log_pipeline`` and ``deploy_log_pipeline`` print a report instead of one message for each host. They
          fail for a ``files`` path whose files are one or two directories deeper.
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
