---
bugfixes:
  - >-
    Backups: the agent of a standby tests its login and its stores in each run. A failure fires ``VaultSnapshotFailed``, and ``assess_vault`` reports it.
    ``custodes snapshot --check-access`` runs that test.
  - "Backups: the agent uploads the server's program again if a store has lost it, and ``assess_vault`` reads that program instead of its record."
  - "Drills: the part ``vault`` and ``prove_vault`` run the saved program, and fail if a file of the kit or a saved program is missing or damaged."
  - "Drills: the summary shows a test alert that was not seen at its receiver as ``accepted``, as the report does. A rehearsal says that it has checked only a part's prerequisites."
  - "Monitoring: ``assess_monitoring`` counts a time interval that mutes a route, also if it does not apply during the assessment."
  - "Backups: ``assess_vault`` reports a timer that never starts the agent again, a service that systemd skips, and a failed last run."
  - "Drills: the part ``logs`` fails for a Fluent Bit that would not start after a reboot, and for an audit file that Vault no longer writes."
breaking_changes:
  - >-
    Drills: a part fails for what ``assess_vault``, ``assess_monitoring`` or the search of the hosts knows about it, such as a silence that covers real alerts.
    Run these assessments or a rehearsal before the next drill. ``monitoring_assess_skip`` omits a row that you accept.
