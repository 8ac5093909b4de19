---
breaking_changes:
  - >-
    fluent_bit - a pipeline that was installed with ``/var/log/fluent-bit-buffer`` and queues of 5 GB gets the defaults of a new one, which are
    ``/var/lib/fluent-bit/local`` and 3 GB. To keep the old values, set ``fluent_bit_local_directory`` and ``fluent_bit_queue_max_bytes``.
    The files in the old directory stay, but ``prove_log_pipeline`` no longer reads them. A host that stores more than a new limit allows stops with the
    risk ``stored_lines_deleted``. Pods are not checked, so upgrade them while both backends have caught up.
  - >-
    fluent_bit - without ``fluent_bit_inputs``, a pipeline that reads only the journal now also reads the alerts of host detection, and on a Vault node
    the audit log. To ship only the journal, set ``fluent_bit_inputs`` to ``[{type: journal}]``.
  - >-
    rotate_root_ca, recover_ca - a run with ``ca_rotation_endpoints`` checks the same users of the old root as any other run, and no longer only the
    listed servers. The risks ``invalid_certificates``, ``unknown_successor`` and ``unknown_lost_root`` are errors now. Name the users that you do not
    move in ``ca_rotation_leave_out`` or ``ca_rotation_retire_without``, and a lost root that the run cannot find in ``ca_rotation_old_file``.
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
