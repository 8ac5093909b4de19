---
minor_changes:
  - host_detection - critical findings are sent even while the log store is ready. To hold them, set ``when`` to ``degraded`` in
    ``host_detection_delivery``.
  - recover_vault - it stops and starts empty inventory hosts. Without a systemd unit ``vault`` or ``openbao``, set ``vault_recovery_stop_command``
    and ``vault_recovery_start_command``.
  - recover_vault - it refuses to choose ``latest`` among the snapshots of several clusters. Give each cluster its own prefix.
  - recover_vault - leases that are not known to expire cause only a warning. For the other leases, the playbook asks on a terminal.
  - recover_vault - the journal has format 2, which 1.0.0 cannot read. Finish a recovery before you downgrade. The role's task files, which are not
    public, have changed.
  - recover_vault_quorum - on OpenBao, the permanent non-voters that it promotes stay voters. The login needs ``update`` on
    ``sys/storage/raft/promote`` for that.
  - assess_vault - the token needs ``read`` on ``sys/storage/raft/snapshot``, so that the playbook can compare a snapshot with the cluster's keys.
  - Backups - the retention deletes and counts only the snapshots that this collection took from the same cluster. Delete other files yourself.
  - Vault modules - every path, mount and user name is percent-encoded. If you encoded a name yourself or appended a query to it, write the plain
    name.
  - Addresses - a final ``/ui`` or ``/v1`` is removed, so the path prefix of a reverse proxy must not end in such a path.
  - alertmanager_config - labels and annotations are escaped for Slack, Opsgenie and Jira Service Management. For these receivers, redefine a template
    such as ``slack.default.title`` instead of ``__subject``.
  - monitoring_rules - a new server gets the alert ``HostDetectionBlind``. A server that has it as ``HostDetectionBlindSpots`` keeps that name, and
    overrides and routes accept both.
  - fluent_bit - AlmaLinux, CentOS and Amazon Linux use their own package repository. Add its directory to your mirror.
  - HTTP - requests to Prometheus, Alertmanager, receivers, log backends and step-ca have the user agent ``custodes``, and accept at most 32 KiB of
    response headers.
deprecated_features:
  - The names of version 0.1.0 for variables, options and drill parts cause a warning, but are never removed. ``docs/reference/upgrading.md`` lists
    their successors.
  - disk_space_info - use the fact ``ansible_facts.mounts``. The module keeps working.
  - vault_raft_data_aside - use ``vault_raft_data_backup``. The earlier name keeps working.
  - drill_told - use the filter ``drill_result``. The earlier name keeps working.
  - Opsgenie shuts down on 2027-04-05, so each role and module warns about such a receiver. Use the type ``jsm``.
security_fixes:
  - An escrow snapshot and the recovery key shares of its day open all later snapshots, also after a rekey of the recovery keys. If such shares were
    ever compromised, replace the root key as ``docs/guides/backups.md`` describes.
