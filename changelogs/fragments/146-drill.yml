---
breaking_changes:
  - >-
    Drill: a drill or a rehearsal fails at its end, and reports that to its heartbeat, if a part passes with a finding. Examples are an unusable snapshot or
    archived log, a wrong key share, a missed ``vault_rpo``, a defect on a host that the part has not covered, and a failed cleanup. Repair the cause that
    the run names. The verdict in the record is unchanged.
removed_features:
  - The drill part and tag ``watchers`` is removed, and a drill refuses that name. Use ``monitoring`` in ``dr_drill_parts``, ``--tags`` and ``--skip-tags``.
    Records with the earlier name still verify.
  - The metric ``custodes_drill_last_passed_timestamp_seconds`` no longer has the series ``part="watchers"``. Use ``part="monitoring"``.
    Run a rehearsal, which rewrites ``dr_drill_metrics_file``. Until then, an overdue monitoring part fires ``DrillOverdue`` under both names.
  - In the ``dr_drill_*_fault`` variables, replace ``folder`` with ``directory``, and ``undo`` in ``commands`` with ``rollback``.
  - drill_report - the alias ``folder`` is removed. Use ``directory``.
  - The internal modules ``drill_fault``, ``drill_part``, ``drill_record`` and ``drill_step`` are removed, and so are the filters ``drill_cluster_state``,
    ``drill_fault_options``, ``drill_part_names``, ``drill_result``, ``drill_told``, ``resolved`` and ``vault_ports``. Use the playbooks ``dr_drill`` and
    ``verify_drill_records``. ``ansible-doc -t role custodes.security_dr.dr_drill`` describes the keys of a fault.
  - schedule_dr_drill - the playbook no longer removes the units ``dr-drill-rehearsal.timer`` and ``dr-drill-rehearsal.service`` of release 1.0.0.
    If the controller still has them, run ``systemctl disable --now dr-drill-rehearsal.timer``, and delete both files from ``/etc/systemd/system``.
