---
breaking_changes:
  - >-
    Drill: a rehearsal fails if a drill would refuse or abort: without ``dr_drill_alertmanagers`` or ``dr_drill_environment``, with an invalid window, or with a
    standing page. Give the rehearsal the drill's variables, and silence the alert or add it to ``dr_drill_abort_ignore``.
  - >-
    Drill: a run fails at its end, and reports that to its heartbeat, if a hook fails, a failover has an open point, the stores cannot be read for the report,
    or the kit cannot take the signing key or the first plan. Repair the cause that it names. For a read-only kit, set ``dr_drill_signature``.
  - >-
    PKI: with ``ca_rotation_endpoints`` and without a terminal, a rotation or recovery no longer goes on past open users, an unknown lost root, an unknown
    successor of an intermediate, or certificates that the retirement makes invalid. Add the printed settings, or the printed name to ``custodes_accept_risks``.
  - >-
    PKI: a rotation stops if the new root would lose the old issuer's own URLs or settings. Set them in ``ca_rotation_activate_tasks``, or accept
    ``lost_issuer_settings``. A retirement, also by ``ca_issuer``, stops if it cannot see all intermediates. Extend the token, or accept ``unseen_intermediates``.
  - >-
    PKI: a rotation or recovery fails at its end if certificates or files of the old root remain, if a server that verifies clients is unreachable or refuses
    every test certificate, or if ``recover_ca`` gets ``ca_rotation_retire``. Finish that work, or list it in ``ca_rotation_leave_out``.
  - "PKI: ``trust_store`` fails if the system's bundle has a damaged certificate, or if a hook of ``update-ca-certificates`` fails. Repair that file or hook."
  - "Host detection: ``deploy_host_detection`` fails at its end if it cannot save its summary. Set ``host_detection_rollout_directory`` to a writable directory."
  - >-
    Drill: a drill or a rehearsal fails at its end, and reports that to its heartbeat, if a part passes with a finding. Examples are an unusable snapshot or
    archived log, a wrong key share, a missed ``vault_rpo``, a defect on a host that the part has not covered, and a failed cleanup. It also fails if the
    loss of data is not known. Repair the cause that the run names. The verdict in the record is unchanged.
security_fixes:
  - >-
    Host detection: the return of a removed group member, account, SSH key, sudo rule, job or other file is a finding, and so is a new password of a member of
    a privileged group. Existing baselines stay valid. If you restore a deleted file, accept that finding.
bugfixes:
  - "PKI: a certificate that a listed endpoint serves no longer counts as an open user."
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
