minor_changes:
  - >-
    Assessment: the new row "All nodes restart" (``all_restart``) starts a second server with each node's files on the disk, and checks what else a
    boot reads. The drill fails if a node would not start again.
  - >-
    Backups: ``protect_vault`` installs ``custodes-start-check.timer``, which checks each node's next start daily and after a change. The new alerts are
    ``VaultWouldNotStart``, ``VaultQuorumWouldNotStart``, ``VaultStartInDoubt`` and ``VaultStartCheckStale``.
  - >-
    Servers: ``deploy_vault`` and the plan of a failover use that check instead of ``operator diagnose``, so they notice a seal key that cannot decrypt
    the data. ``deploy_vault`` also checks each node before its restart.
breaking_changes:
  - >-
    Assessment: the row "All nodes restart" is ``unknown`` without root on the nodes, and in Kubernetes. A job with ``vault_assess_fail_on=unknown``
    then fails. Give it the inventory, or use ``fails``.
