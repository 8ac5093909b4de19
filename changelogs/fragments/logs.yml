---
breaking_changes:
  - >-
    Logs: ``deploy_log_pipeline`` and the role ``fluent_bit`` stop before they change a host that ships logs with its own Fluent Bit.
    To replace that pipeline without a terminal, add ``replace_fluent_bit`` to ``custodes_accept_risks``.
  - >-
    Logs: a run that writes a new configuration stops at options that lose, repeat or misattribute lines, or that have no effect.
    Correct the option, or add the name from the message to ``custodes_accept_risks``: ``duplicate_lines``,
    ``forged_origin``, ``misread_pattern`` or ``ignored_log_option``.
  - >-
    Logs: ``deploy_log_pipeline`` and ``prove_log_pipeline`` fail if a backend cannot be searched. Give it search options in
    ``log_pipeline_search``, or set it to ``false`` there. A failed proof now fails the whole run, and not only its host.
  - >-
    Logs: an account or a collection fails if lines of the period still wait, cannot be checked, or may have been rotated out of the
    local copy. Run it again when the queues are empty, with a shorter period, or with ``log_pipeline_retention``.
  - >-
    Logs: ``deploy_log_pipeline`` fails if the template of ``fluent_bit_indices`` does not apply to the existing index. Choose a new
    index name, or remove the entry. With ``--check``, it also fails if a host cannot reach a backend. Repair that connection.
  - >-
    Logs: in Kubernetes, a run without a terminal fails if it only wrote the files. Set ``fluent_bit_manifest_apply`` to ``true``, or
    to ``false`` if you apply the files yourself.
  - >-
    fluent_bit - a pipeline that was installed with ``/var/log/fluent-bit-buffer`` and queues of 5 GB gets the defaults of a new one, which are
    ``/var/lib/fluent-bit/local`` and 3 GB. To keep the old values, set ``fluent_bit_local_directory`` and ``fluent_bit_queue_max_bytes``.
    The files in the old directory stay, but ``prove_log_pipeline`` no longer reads them. A host that stores more than a new limit allows stops with the
    risk ``stored_lines_deleted``. The run cannot see the backlog of pods, so it stops with that risk whenever one of their limits falls.
    When both backends have caught up, add that name to ``custodes_accept_risks``.
  - >-
    fluent_bit - without ``fluent_bit_inputs``, a pipeline that reads only the journal now also reads the alerts of host detection, and on a Vault node
    the audit log. To ship only the journal, set ``fluent_bit_inputs`` to ``[{type: journal}]``.
  - >-
    rotate_root_ca, recover_ca - a run with ``ca_rotation_endpoints`` checks the same users of the old root as any other run, and no longer only the
    listed servers. The risks ``invalid_certificates``, ``unknown_successor`` and ``unknown_lost_root`` are errors now. Name the users that you do not
    move in ``ca_rotation_leave_out`` or ``ca_rotation_retire_without``, and a lost root that the run cannot find in ``ca_rotation_old_file``.
bugfixes:
  - >-
    Logs: ``fluent_bit_state=absent`` gives a host its earlier Fluent Bit service back, with its unit, and enabled and running as before.
    It no longer removes a unit that you wrote after the deployment.
  - >-
    Logs: the role ``fluent_bit`` recognizes your own pipeline also if a script starts it.
removed_features:
  - >-
    fluent_bit - ``fluent_bit_local_keep`` is removed. Delete it from the inventory, and size the local copy with ``fluent_bit_local_max_bytes``.
    Pods, and hosts without a dead-letter queue, keep ten rotated files. If your pods keep more, copy the older files first.
  - fluent_bit - the key ``bound_bytes`` of a backend is removed. Use ``queue_max_bytes``.
  - >-
    trust_store - the module's options ``census`` and ``census_max_age`` are removed. Use ``endpoint_scan`` and ``endpoint_scan_max_age``.
    Instead of the option ``elsewhere``, use the role's ``trust_store_configmap``.
  - >-
    tls_endpoint_info - the keys ``good``, ``looked_at``, ``verifies`` and ``why`` of a certificate are removed. Use ``valid``, ``checked_at``,
    ``chain_valid`` and ``reason``.
