---
major_changes:
  - >-
    All jobs: exit code 0 means that nothing is open, and no job prints a warning. A harm before a change is a risk, which stops the run unless you
    accept it. An unfinished part is an open point, which fails the run at its end. Everything else is a note below the verdict. See
    ``docs/reference/results.md``.
minor_changes:
  - >-
    Modules: ``configuration_snapshot_fetch`` returns ``authentic``, ``sha256`` and ``newer``.
  - >-
    All jobs: each playbook and role sends the collection's code to a host once in a run, and removes it when ansible-playbook exits, also after a
    failure.
breaking_changes:
  - >-
    Modules: ``vault_raft_restore`` stops at a snapshot of the other product, unless ``custodes_accept_risks`` has ``other_product``. It fails after
    the restore if a node in ``nodes`` does not serve the data. To judge ``nodes_problem`` yourself, let ``failed_when`` ignore the ``error_type``
    ``OpenPoints``.
  - >-
    All jobs: a secret, a key share or a root certificate that the lookup ``ansible.builtin.file`` has read from a UTF-16 file is refused. Add the
    filter ``custodes.security_dr.file_text`` to the lookup, or save the file as UTF-8.
  - >-
    Key shares: a module stops if no pipe can take its key shares, so that Ansible may write them to a temporary file. Run the task on the controller
    without ``become``, or add ``key_shares_on_disk`` to ``custodes_accept_risks``.
  - >-
    All jobs: on a terminal, every confirmation takes ``yes``, in place of a cluster's name, ``site-b`` or ``y``. Confirm a working seal key with
    ``usable`` in place of ``yes``. Adapt a job that answers the prompts. The variables that confirm keep their values.
  - >-
    All jobs: without a terminal, every playbook but the assessments stops at a misspelled or ignored variable, at a value of ``-e`` that Ansible has
    cut, and at an inventory that Ansible misreads. Correct the input. If the variable is your own, add the printed name to ``custodes_accept_risks``.
  - >-
    All jobs: ``--check`` fails if the real run would stop at a risk. Remove the risk, or give ``--check`` the same ``custodes_accept_risks``.
  - >-
    Modules: a result has ``remarks`` in place of Ansible's ``warnings``, and an open point fails the task. To go on anyway, set ``failed_when: result
    is failed and result.error_type != 'OpenPoints'``.
  - >-
    All jobs: ``BAO_`` and ``VAULT_`` variables are no longer mixed, unless both addresses are equal. If your shell has ``BAO_ADDR`` with
    ``VAULT_TOKEN`` or ``VAULT_CACERT``, or the reverse, give all of them the same prefix.
removed_features:
  - >-
    All jobs: the variables ``vault_protect_key_shares``, ``vault_escrow_key_shares`` and ``vault_recovery_key_shares`` are removed. Rename each to
    ``vault_key_shares``.
  - >-
    All jobs: the variable ``vault_secrets_store`` is removed. Rename it to ``vault_store``, which also replaces the stores of a recovery kit. Outside
    a kit, ``vault_recovery_store`` overrides ``vault_store``. If you set that variable, pass the other store as ``-e vault_recovery_store=STORE``.
  - >-
    All jobs: the variables of release 0.1.0 are removed. A playbook or a role stops at each of them, and names its successor. Rename
    ``dr_drill_dead_man_seconds`` to ``dr_drill_rollback_after``, ``dr_drill_head`` to ``dr_drill_known_sha256``, ``dr_drill_host_detection_folder``
    to ``dr_drill_host_detection_directory``, ``dr_drill_settle`` to ``dr_drill_alert_resolve_wait``, ``dr_drill_watchers_*`` to
    ``dr_drill_monitoring_*``, ``fluent_bit_bound_bytes`` to ``fluent_bit_queue_max_bytes``, ``fluent_bit_buffer_*`` to ``fluent_bit_local_*``,
    ``log_pipeline_ask_from`` to ``log_pipeline_query_host``, and ``trust_store_census*`` to ``trust_store_endpoint_scan*``.
  - >-
    All jobs: the playbooks with hyphens, such as ``playbooks/dr-drill.yml``, are removed, except ``recover-vault.yml``. Write underscores in their
    paths. The playbooks in a recovery kit keep their names.
  - >-
    All jobs: all modules, filters and lookups that were marked ``(Internal)`` are removed, and so are the earlier name ``vault_raft_data_aside`` and
    the lookup ``renamed``. Use the roles and the playbooks that called them. The filters ``controller_path``, ``file_text`` and ``monitoring_rules``
    stay.
security_fixes:
  - >-
    All jobs: a task that fails before its module starts removes the pipe with the key shares. The pipe stayed readable for five minutes.
  - >-
    All jobs: with ``VAULT_ADDR``, ``VAULT_TOKEN`` and ``BAO_TOKEN`` set, OpenBao's token was sent to Vault. A server now gets only the token of its
    own family.
bugfixes:
  - >-
    All jobs: modules that need no login, such as ``vault_unseal``, ignore the login options in the ``module_defaults`` of the action group, instead
    of failing.
  - >-
    All jobs: a playbook that needs key shares asks for them, names the threshold, and asks again after a wrong share. With auto-unseal and no escrow
    snapshot, each correction in ``prove_vault`` and ``recover_vault_secrets`` starts a new isolated node.
  - >-
    All jobs: a host with a name such as ``Web Server 1`` or ``web:prod`` is no longer read as a pattern, which skipped it or selected other hosts.
  - >-
    All jobs: printed commands work with a quote in a name, and files whose names are not UTF-8 can be restored and changed.
  - >-
    All jobs: two runs that copy large files to one host at the same time no longer delete each other's files.
