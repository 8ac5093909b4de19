---
breaking_changes:
  - "Host detection: a high finding reaches the webhooks once, even if the log store is ready, because a log store pages nobody. This excludes ``infrastructure.*``. If a pager has accepted a high or critical finding, ``HostDetectionFinding`` does not fire for it, and neither does ``HostDetectionFailed`` for ``state.unwritable`` and ``config.invalid``. Before the upgrade, accept the open findings that you expect, and let your plays declare their changes. ``when: degraded`` in ``host_detection_delivery`` holds all findings."
minor_changes:
  - "Host detection: reports and metrics no longer count ``baseline.written`` as a finding. ``alerts.log`` still records each baseline."
  - "Backups: ``VaultSnapshotFailed`` also fires if the agent cannot save its state. The new metric is ``vault_snapshot_state_unwritable``."
  - "Host detection: the role's tasks ``begin_changes`` and ``end_changes`` accept the changes of a play. The collection's deployments, ``recover_vault`` and ``replace_vault_node`` declare theirs."
  - "Host detection: more than 20 findings of one rule in one scan reach the webhooks as one ``state.flood`` with their count."
  - "Host detection: a link in ``/usr/local/bin`` to an unchanged file of a package, as ``firecfg`` creates it, has the severity low."
  - "Host detection: a listener in another network namespace is a finding, unless it belongs to a container that root has started. After the upgrade, accept or allow those that you expect, such as the ports of rootless containers."
bugfixes:
  - "Monitoring: the watchdog notifies while its disk is full or read-only, and reports the disk. The scanner, the watchdog and the canary keep their state in ``/run`` for that time, so they neither repeat nor miss an alert."
  - "Backups: the agents upload their snapshots and the Raft log while their state directory is read-only or missing, and report the disk as an open point. They backed up nothing."
  - "Monitoring: the agents update their metrics on a full disk."
  - "Monitoring: a high or critical event reaches a webhook within a minute and one run after its outage has ended, also if the clock was set back. It could wait for up to an hour."
  - "Host detection: a flood of findings of one rule no longer keeps the findings of other rules from being named."
  - "Host detection: a new password is a finding for each account that sudoers or ``doas.conf`` gives root rights."
  - "Host detection: ``host_detection_max_fail_percentage`` counts the failures of all batches, as documented. It counted only those of the current batch."
  - "Host detection: a host that hangs during the rollout fails after about 2 minutes. It delayed all other hosts by 10."
  - "Playbooks: an imported ``deploy_*``, ``protect_vault``, ``prove_log_pipeline`` or ``schedule_dr_drill`` does nothing if ``--tags`` or ``--limit`` selects nothing of it. It failed the whole ``site.yml``."
  - "Recovery: a run no longer hangs if its output is closed, as with ``PYTHONUNBUFFERED=1`` and ``| head``."
