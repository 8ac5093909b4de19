---
minor_changes:
  - docs - ``docs/reference/risks.md`` lists every risk with its harm, its remedy and the setting that accepts it.
  - Server - with ``vault_server_audit_file``, ``deploy_vault`` and ``rebuild_vault`` install logrotate. Without it, the audit log filled the disk.
  - Single secrets, lost window - the result no longer repeats the notes of the plan.
  - Results - the steps of the list ``Still to do`` are notes now, and an assessment's list ``NEEDS ATTENTION`` is called ``FINDINGS``.
  - protect_vault - a run no longer reminds you of a heartbeat that you have declined.
bugfixes:
  - >-
    Backups: in a bucket with versions, a request by name or by time no longer reports tampering for a snapshot that the retention has deleted.
  - >-
    Recovery: ``custodes_accept_risks`` among the variables of a Vault node, or of its group, now counts in a recovery and in ``protect_vault``.
  - >-
    Recovery: a restore through the API no longer stops at missing audit stanzas after you have accepted ``audit_removal``.
breaking_changes:
  - >-
    Recovery: what is known to fail is refused, whatever you accept: wrong key shares, and a seal key, an official plugin or an audit device
    that works on no node. With ``key_shares`` in the inventory, a rollback past a rekey left the cluster sealed. Repair the cause that the run names.
  - >-
    Risks: a name accepts one harm of one object. ``audit``, ``clock``, ``dead_mounts``, ``moved_backups``, ``old_kit``, ``open_users``, ``plugins``,
    ``seal_key``, ``stale_clients``, ``stored_lines_deleted`` and ``unchecked_mounts`` now end with the object.
    ``weaker_store`` and ``end_backups`` end with the cluster.
    ``older_state`` no longer covers ``skipped_unauthentic``, ``skipped_encrypted`` and ``skipped_unreadable``.
    Run the job with ``--check``, and accept the name that it prints.
  - >-
    Risks: a value of ``-e`` that Ansible has cut at a blank is refused. Remove ``cut_value`` from ``custodes_accept_risks``, and quote the value twice.
  - >-
    Risks: ``alertmanager_routes_replace`` and ``vault_recovery_allow_audit_removal`` are removed. Add ``replace_alertmanager_config`` or
    ``audit_removal`` to ``custodes_accept_risks``. Also with ``vault_server_accept_dead_mounts``, a dead mount is an open point
    of each restart, until you install its plugin or disable it.
  - >-
    Logs, monitoring: a risk of the configuration of Fluent Bit or Alertmanager now stops each run, and not only one that changes it.
    A run that changed nothing had only a note. Remove the risk, or add its name to ``custodes_accept_risks``.
  - >-
    Logs: ``fluent_bit_inputs`` without Vault's audit log is an open point, and a disk without room for the full local copy is a risk. Add the input and free
    the space, or accept ``unshipped_audit_log:PATH`` and ``small_local_copy``. ``prove_log_pipeline`` fails for an output that drops lines after three retries,
    so set its ``retry_limit`` to ``no_limits``.
  - >-
    Monitoring: ``deploy_monitoring`` fails at its end if it cannot install ``Watchdog``. Give that alert a route, or set
    ``monitoring_rules_overrides: {Watchdog: {enabled: false}}``. In Kubernetes, it also fails while a critical alert reaches nobody, no dead man's switch
    gets a ping, or Vault lacks its telemetry. Follow the open points, and run it again.
  - >-
    Recovery: a mount whose built-in plugin the server lacks, and a KMS that a node cannot reach, now stop the run before the restore.
    Install the version of the snapshot and open the way to the KMS, or accept ``dead_mounts:VERSION`` and ``seal_key:HOST``.
  - >-
    Recovery: a snapshot that someone has deleted or overwritten in the store is an open point of the recovery that restores its earlier version.
    The cluster serves, but the exit code is 2. Replace the credentials of the store.
  - >-
    Single secrets, lost window, backups, server: these were notes, and are now open points with the exit code 2. They are a lost version of a transit key,
    an incomplete audit entry, secrets in an audit log with ``log_raw``, a CRL number that has gone back, a script or a key that an earlier release has uploaded
    to a store, and a logrotate that cannot be installed. Do what the open point says. In a script, read ``remarks`` to tell them from a failure.
  - >-
    Backups, drills: these ended with the exit code 0, and are now open points. ``prove_vault`` or ``dr_drill`` finds that someone has deleted the newest
    snapshot. A drill finds an output of Fluent Bit that drops lines after three retries. The token of ``protect_vault`` may not destroy the secret ID of
    a removed node. Do what the open point says.
  - >-
    Roots in ConfigMaps: a namespace that has lost its label, and still has a removed root, is an open point of a rotation and of ``trust_store``.
    Restore the label, or delete that ConfigMap.
  - >-
    Backups: a snapshot that someone has deleted or overwritten is also an open point of ``custodes snapshot fetch``, ``recover_vault_secrets`` and the review
    of an intrusion. They still do their work. Replace the credentials of the store. In a script, check for the fetched file if the exit code is 1.
  - >-
    Logs: dead letters are an open point of ``deploy_log_pipeline`` and ``prove_log_pipeline``, unless their lines were over a week old, as after a
    first start. Replay or delete them.
  - >-
    Drills: a signing key that cannot get the kit's password is an open point, also of a scheduled dry run. Run ``protect_vault``, and then
    ``dr-drill.yml`` once in the kit, with write access.
