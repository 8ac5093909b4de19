---
removed_features:
  - The variables ``vault_protect_key_shares``, ``vault_escrow_key_shares`` and ``vault_recovery_key_shares`` are removed. Rename each to ``vault_key_shares``.
  - The variable ``vault_secrets_store`` is removed. Rename it to ``vault_store``, which also replaces the stores of a recovery kit.
    Outside a kit, ``vault_recovery_store`` overrides ``vault_store``. If you set that variable, pass the other store as ``-e vault_recovery_store=STORE``.
  - >-
    The variables of release 0.1.0 are removed. A playbook or a role stops at each of them, and names its successor. Rename
    ``dr_drill_dead_man_seconds`` to ``dr_drill_rollback_after``, ``dr_drill_head`` to ``dr_drill_known_sha256``,
    ``dr_drill_host_detection_folder`` to ``dr_drill_host_detection_directory``, ``dr_drill_settle`` to ``dr_drill_alert_resolve_wait``,
    ``dr_drill_watchers_*`` to ``dr_drill_monitoring_*``, ``fluent_bit_bound_bytes`` to ``fluent_bit_queue_max_bytes``,
    ``fluent_bit_buffer_*`` to ``fluent_bit_local_*``, ``log_pipeline_ask_from`` to ``log_pipeline_query_host``, and
    ``trust_store_census*`` to ``trust_store_endpoint_scan*``.
  - >-
    The playbooks with hyphens, such as ``playbooks/dr-drill.yml``, are removed, except ``recover-vault.yml``. Write underscores in their paths.
    The playbooks in a recovery kit keep their names.
  - >-
    All modules, filters and lookups that were marked ``(Internal)`` are removed, and so is the earlier name ``vault_raft_data_aside``.
    Use the roles and the playbooks that called them.
    The filters ``controller_path``, ``file_text`` and ``monitoring_rules`` stay.
bugfixes:
  - Modules that need no login, such as ``vault_unseal``, ignore the login options in the ``module_defaults`` of the action group, instead of failing.
security_fixes:
  - A task that fails before its module starts removes the pipe with the key shares. The pipe stayed readable for five minutes.
