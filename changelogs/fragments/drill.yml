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
security_fixes:
  - >-
    Host detection: the return of a removed group member, account, SSH key, sudo rule, job or other file is a finding, and so is a new password of a member of
    a privileged group. Existing baselines stay valid. If you restore a deleted file, accept that finding.
bugfixes:
  - "PKI: a certificate that a listed endpoint serves no longer counts as an open user."
