---
minor_changes:
  - >-
    Recovery: ``vault_recovery_drop_leases`` also takes roles, such as ``database/creds/app``. The risk ``leases`` offers that restore.
breaking_changes:
  - >-
    Recovery: the risk ``leases`` also counts a lease whose token, or an ancestor of it, has expired. The recovery deleted such an account without
    a question. Run ``protect_vault``, so that the agents record these times. An earlier snapshot with leases has the risk unless it is new.
  - >-
    Recovery: without a terminal, a recovery onto blank hosts needs its purpose, because it silently became a rehearsal without backups. Set
    ``vault_recovery_takeover`` to ``true``, or to ``false`` for a rehearsal.
  - >-
    Recovery: the servers of a rehearsal on blank hosts cannot reach production's databases, so it no longer needs the risk ``leases``. Install
    ``nftables`` and ``iproute2`` on these hosts, or accept the risk ``not_isolated``. List an HSM, a proxy or a login's server in
    ``vault_recovery_reachable``.
  - >-
    Recovery: if the previous nodes had a firewall, a new host without one is an open point. Set up the firewall before the recovery.
