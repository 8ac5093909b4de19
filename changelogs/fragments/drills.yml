---
minor_changes:
  - >-
    Drills: the part ``logs`` sends one request without a token to each Vault node among its hosts, and must find the new audit entry in both
    backends.
breaking_changes:
  - >-
    Drills: a part fails for what ``assess_vault``, ``assess_monitoring`` or the search of the hosts knows about it, such as a silence that covers
    real alerts. Run these assessments or a rehearsal before the next drill. ``monitoring_assess_skip`` omits a row that you accept.
  - >-
    Drills: a rehearsal fails if a drill would refuse or abort: without ``dr_drill_alertmanagers`` or ``dr_drill_environment``, with an invalid
    window, or with a standing page. Give the rehearsal the drill's variables, and silence the alert or add it to ``dr_drill_abort_ignore``.
  - >-
    Drills: a run fails at its end, and reports that to its heartbeat, if a hook fails, a failover has an open point, the stores cannot be read for
    the report, or the kit cannot take the signing key or the first plan. Repair the cause that it names. For a read-only kit, set
    ``dr_drill_signature``.
  - >-
    Drills: a drill or a rehearsal fails at its end, and reports that to its heartbeat, if a part passes with a finding. Examples are an unusable
    snapshot or archived log, a wrong key share, a missed ``vault_rpo``, a defect on a host that the part has not covered, and a failed cleanup. It
    also fails if the loss of data is not known. Repair the cause that the run names. The verdict in the record is unchanged.
  - >-
    Drills: the webhooks of a drill choose their proxy as all other requests do. Loopback addresses need no entry in ``no_proxy``, and never use the
    proxy.
removed_features:
  - >-
    Drills: the drill part and tag ``watchers`` is removed, and a drill refuses that name. Use ``monitoring`` in ``dr_drill_parts``, ``--tags`` and
    ``--skip-tags``. Records with the earlier name still verify. In the metric ``custodes_drill_last_passed_timestamp_seconds``, use
    ``part="monitoring"``, and run a rehearsal, which rewrites ``dr_drill_metrics_file``. Until then, an overdue monitoring part fires
    ``DrillOverdue`` under both names.
  - >-
    Drills: in the ``dr_drill_*_fault`` variables, replace ``folder`` with ``directory``, and ``undo`` in ``commands`` with ``rollback``.
  - >-
    Drills: in ``drill_report``, the alias ``folder`` is removed. Use ``directory``.
  - >-
    Drills: the internal modules ``drill_fault``, ``drill_part``, ``drill_record`` and ``drill_step`` are removed, and so are the filters
    ``drill_cluster_state``, ``drill_fault_options``, ``drill_part_names``, ``drill_result``, ``drill_told``, ``resolved`` and ``vault_ports``. Use
    the playbooks ``dr_drill`` and ``verify_drill_records``. ``ansible-doc -t role custodes.security_dr.dr_drill`` describes the keys of a fault.
  - >-
    Drills: the playbook ``schedule_dr_drill`` no longer removes the units ``dr-drill-rehearsal.timer`` and ``dr-drill-rehearsal.service`` of release
    1.0.0. If the controller still has them, run ``systemctl disable --now dr-drill-rehearsal.timer``, and delete both files from
    ``/etc/systemd/system``.
security_fixes:
  - >-
    Drills: the kit's password is the passphrase of the kit's signing key. The next drill encrypts an existing key, and its records stay valid.
    Earlier copies of the kit still have that key without a passphrase. To sign a record by hand, add the key to ``ssh-agent`` first.
bugfixes:
  - >-
    Drills: the part ``vault`` and ``prove_vault`` run the saved program, and fail if a file of the kit or a saved program is missing or damaged.
  - >-
    Drills: the summary shows a test alert that was not seen at its receiver as ``accepted``, as the report does. A rehearsal says that it has checked
    only a part's prerequisites.
  - >-
    Drills: the part ``logs`` fails for a Fluent Bit that would not start after a reboot, and for an audit file that Vault no longer writes.
  - >-
    Drills: an endpoint passed the part ``certificates`` if another endpoint of its host got a new certificate. It now fails if it keeps a certificate
    that the renewal has replaced. If the forced renewal leaves its certificate alone, it counts as not covered.
