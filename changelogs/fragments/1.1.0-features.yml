---
release_summary: |
  Four playbooks now cover an existing cluster: assess it, protect it, prove the backup, and recover it from a kit. A second site can take over when
  the first one is lost.

  Your playbooks, variables and stored data keep working. ``docs/reference/upgrading.md`` lists the changes that need an action.
major_changes:
  - assess_vault - the new playbook shows which of seven disasters a cluster would survive, as a table, a page and JSON. It only reads, and needs no
    inventory.
  - protect_vault - the new playbook creates the canary and the logins, schedules snapshots, restores the first one on an isolated node, and writes a
    recovery kit. With auto-unseal, it also schedules a nightly restore test on a standby node, and makes an escrow snapshot.
  - prove_vault - the new playbook tests the recovery kit and each key share on isolated nodes. With ``vault_binary``, it shows what an upgrade or
    another product would break.
  - Recovery kit - one directory with the variables, the playbooks and the runbooks recovers the cluster from any machine with the Python packages.
    ``custodes snapshot --recovery-kit`` and its kits keep working.
  - Second site - ``deploy_vault`` sets up a standby on the inventory group ``vault_site_b``, and ``fail_over_vault`` and ``fail_back_vault`` move the
    cluster between the sites. Backups, recoveries and the assessment follow the active site. The alert ``VaultStandbySiteLagging`` and the optional
    drill part ``failover`` test the standby.
  - Escrow - an escrow snapshot also opens all later snapshots, so the loss of the KMS key costs no more data than another recovery. The alert
    ``VaultEscrowOutdated`` fires when the cluster needs a new one.
minor_changes:
  - Backups - ``vault_rpo`` sets the schedule, a default retention, the threshold of ``VaultSnapshotStale`` and the objective of a recovery. It never
    shortens an installed retention. ``retention`` accepts ``hourly`` and ``keep_before``.
  - Backups - the number of requests for manifests does not grow with the store, and a run deletes at most 500 snapshots from each store.
  - Backups - they work if the ``api_addr`` of every node is a load balancer, and with a token that has one use.
  - Backups - a run warns if a copy's KMS key belongs to another account than the bucket. ``vault_snapshot_store_info`` checks the bucket's default
    encryption.
  - Stores - a store can be a URL (``s3://``, ``gs://``, ``az://``) or a path, and a single store needs no list. The playbooks also accept the URL of
    a snapshot.
  - Stores - listings, recoveries and restore tests find the snapshots of other tools, also with the extension ``.snapshot`` or ``.gz``, and in
    folders that are named by a date.
  - recover_vault - if all nodes are empty inventory hosts, it restores on one node and lets the others join, so that no standby serves old data.
    Nodes without ``retry_join`` join through the API.
  - recover_vault - with auto-unseal, the server checks the snapshot with its seal. The playbook forces the restore only if that check is impossible.
  - recover_vault - in a versioned S3 bucket, it uses the newest intact version of a deleted or overwritten snapshot, and reports the tampering.
  - recover_vault - the same command finishes a recovery after the controller or a node was killed. The playbook starts the nodes that are down, and
    never deletes their data.
  - recover_vault, recover_vault_quorum - the key share holders can take turns at the prompt. The table of steps is in the record instead of on the
    terminal.
  - deploy_vault, recover_vault, vault_restore_test - they report a mount whose plugin is missing.
  - vault_escrow_snapshot - the ephemeral nodes run in a sandbox if the host has bubblewrap and namespaces.
  - review_lost_window - it reads audit logs from archives, from ``journalctl``, Docker and CRI, and from the exports of log stores, also in UTF-16.
    It reports the entries that it cannot read.
  - Input - key shares can be the output of ``operator init``. An address can end in ``/ui`` or ``/v1``, a canary can be an API path, and a file can
    have a byte order mark. Time spans accept durations such as ``15m``. See ``docs/reference/input.md``.
  - Vault modules - ``cert_auth_public_key`` and ``cert_auth_private_key`` send a client certificate on every connection.
  - dr_drill - the role reports all invalid settings together. The Vault part ignores ``vault_recovery_nodes``, so a drill can use the variables of a
    recovery.
  - monitoring_rules - the role warns if Prometheus lacks the targets or the series that the rules read.
  - alertmanager_config - PagerDuty gets the severity, and Opsgenie and Jira Service Management get the priority. Two Prometheus replicas cause one
    page, and the alert ``InfoInhibitor`` of kube-prometheus is discarded.
  - alert_receiver_info, alertmanager_delivery_test - they accept ``EMAIL:TOKEN`` for Jira Service Management.
  - Agent - the roles check that a service can read its certificates, key and token file before they install it.
  - Stored files - journals, records, manifests, locks and states have a format version. A file with a newer version is reported, and is never reset
    or pruned.
  - Documentation - ``custodes_docs_url`` sets the address of the manual in alerts, the dashboard and systemd units. ``monitoring_rules_runbook_url``
    still takes precedence.
  - Version 0.1.0 - its variables, options, results, playbook file names, records and state files work, and an upgrade replaces its systemd units.
