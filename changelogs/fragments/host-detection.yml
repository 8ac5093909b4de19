---
breaking_changes:
  - >-
    Host detection: a finding has the SHA-256 only of a compiled program, and never that of the earlier content. For another file, run ``sha256sum``
    on the host. The ID of an open finding with a hidden part changes once, so run ``assess_hosts`` again before you accept it. With ``ansible-pull``,
    or if AWX installs new hosts in a job of their own, set ``host_detection_digest_key``.
  - >-
    Host detection: ``deploy_host_detection`` fails at its end if it cannot save its summary. Set ``host_detection_rollout_directory`` to a writable
    directory.
  - >-
    Host detection: the deployment fails if it cannot derive the checks of Vault and of the log backend from the inventory. Correct the variable that
    it names, or set ``host_detection_infrastructure``.
  - >-
    Host detection: a host that was set up without checks now checks the Vault nodes and the log backend that it reaches. To keep it without checks,
    set ``host_detection_infrastructure`` to ``{}``.
removed_features:
  - >-
    Host detection: the metric ``host_detection_blind`` is removed. Use ``host_detection_blind_spots``. If an agent exports only the removed metric,
    run ``deploy_host_detection`` before ``deploy_monitoring``.
  - >-
    Host detection: the role ``host_detection`` no longer removes the units ``degraded-detection.timer`` and ``degraded-detection.service``. If a host
    still has them, disable the timer, delete both files in ``/etc/systemd/system``, and move their drop-ins to ``custodes-detection``.
  - >-
    Host detection: in ``host_detection``, ``host_detection_info`` and ``watchdog``, results, ``summary.json`` and the agent's JSON output no longer
    repeat values under earlier keys. Read ``blind_spots`` for ``blind``, ``checked_at`` for ``looked``, ``failure_seconds`` for ``silent``, and
    ``differences`` for ``what`` in the evidence of a finding.
security_fixes:
  - >-
    Host detection: the fingerprint, the ID and the evidence of a finding no longer let a reader guess a weak password in a changed file. The rollout
    gives all hosts one key for these digests, and keeps it in ``host-detection-rollout/digest.key``. Open findings keep their fingerprints, and
    acceptances stay. Change a weak password that was in the file of an earlier finding.
  - >-
    Host detection: the return of a removed group member, account, SSH key, sudo rule, job or other file is a finding, and so is a new password of a
    member of a privileged group. Existing baselines stay valid. If you restore a deleted file, accept that finding.
