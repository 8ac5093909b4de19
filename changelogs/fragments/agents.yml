---
bugfixes:
  - assess_vault - report a voter without an agent as ``agent_missing``, and one without a running log archiver as ``log_archiver_missing``.
    If no backup runs for the present leader, or the CronJob is suspended or deleted, the rows that need a recent backup are ``unknown``.
  - assess_vault - a new node makes the kit outdated even if the token cannot request a snapshot.
