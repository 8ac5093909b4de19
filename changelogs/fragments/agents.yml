---
bugfixes:
  - assess_vault - report a voter without an agent as ``agent_missing``, and one without a running log archiver as ``log_archiver_missing``.
    If no backup runs for the present leader, or the CronJob is suspended or deleted, the rows that need a recent backup are ``unknown``.
  - assess_vault - a new node makes the kit outdated even if the token cannot request a snapshot.
  - protect_vault - a kit whose inventory lacks a node of the cluster no longer counts as current.
  - replace_vault_node - test the key shares against the leader's seal before any change, also with ``--check``.
  - protect_vault - stops if a later release has written a node's ``protect_vault.json`` in a newer format, instead of reading it as empty.
minor_changes:
  - replace_vault_node - the plan says whether a peer that it removes still responds.
