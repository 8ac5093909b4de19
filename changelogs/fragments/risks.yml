---
minor_changes:
  - docs - ``docs/reference/risks.md`` lists every risk with its harm, its remedy and the setting that accepts it.
bugfixes:
  - >-
    Recovery: ``custodes_accept_risks`` among the variables of a Vault node, or of its group, now counts in a recovery and in ``protect_vault``.
  - >-
    Recovery: a restore through the API no longer stops at missing audit stanzas after you have accepted ``audit_removal``.
breaking_changes:
  - >-
    Recovery: what is known to fail is refused, whatever you accept: wrong key shares, and a seal key, an official plugin or an audit device
    that works on no node. With ``key_shares`` in the inventory, a rollback past a rekey left the cluster sealed. Repair the cause that the run names.
  - >-
    Risks: a name accepts one harm of one object. ``audit``, ``clock``, ``dead_mounts``, ``moved_backups``, ``old_kit``, ``open_users``, ``plugins``,
    ``seal_key``, ``stale_clients``, ``stored_lines_deleted`` and ``unchecked_mounts`` now end with the object.
    ``weaker_store`` and ``end_backups`` end with the cluster.
    ``older_state`` no longer covers ``skipped_unauthentic``, ``skipped_encrypted`` and ``skipped_unreadable``.
    Run the job with ``--check``, and accept the name that it prints.
  - >-
    Risks: a value of ``-e`` that Ansible has cut at a blank is refused. Remove ``cut_value`` from ``custodes_accept_risks``, and quote the value twice.
  - >-
    Risks: ``alertmanager_routes_replace``, ``vault_recovery_allow_audit_removal`` and ``vault_server_accept_dead_mounts`` are removed. Add
    ``replace_alertmanager_config``, ``audit_removal`` or ``dead_mounts:VERSION`` to ``custodes_accept_risks``. A dead mount is an open point
    of each restart, until you install its plugin or disable it.
