---
bugfixes:
  - Snapshots - the time of a snapshot comes from its manifest or its tar header, never from a modification time. If the time is unknown, ``taken_at``
    is ``null``.
  - Snapshots - a snapshot that was compressed a second time with gzip is restored, instead of being reported as damaged.
  - S3 stores - two simultaneous writers cannot overwrite each other, if the service supports ``If-None-Match``. An upload survives HTTP 500 at its
    completion.
  - Google Cloud Storage and Azure stores - an upload continues after a partly acknowledged chunk, and HTTP 429 is retried. Versioning or an unlocked
    retention does not count as protection from deletion.
  - recover_vault - the cluster ID decides whether nodes belong to one cluster, and a recovered cluster does not keep the name of the temporary one.
  - recover_vault - it refuses a malformed login, a missing systemd unit and missing root access before it changes a node.
  - recover_vault_quorum - every failed run writes a record, and the summary has no snapshot and no RPO.
  - vault_cluster_info - ``wait_for=redundant`` counts neither permanent non-voters nor the nodes that autopilot will demote.
  - vault_server, vault_recovery, dr_drill - the start limit of a systemd unit does not prevent a restart.
  - Vault modules - lists are complete under OpenBao's ``pagination_limit``, and ``aws_iam`` signs for the STS endpoint of its ``region``. On Vault
    Enterprise, the CA modules and the checks after a recovery use the active node.
  - Prompts - they read all lines of a paste, so that no key share or age key reaches the shell.
  - Playbooks - relative paths in connection options and in ``VAULT_CACERT`` are relative to the working directory. A TLS server name can end in a
    dot.
  - review_lost_window - the number of entries does not depend on line ends or overlapping copies, and an overloaded log backend is retried.
  - host_detection - it recognizes a program that a package update has replaced, and reports the libraries of a PyInstaller program as one low
    finding. Held events do not fire ``HostDetectionUndelivered``.
  - host_detection, watchdog - Markdown, mentions and HTML in an alert stay text in chat services, Opsgenie and Jira Service Management.
  - dr_drill - the recovery time excludes the cleanup after a killed drill, ``--check`` runs a rehearsal, and the record is signed even if its metrics
    cannot be computed.
