---
minor_changes:
  - >-
    Recovery: ``vault_recovery_drop_leases`` also takes roles, such as ``database/creds/app``. The risk ``leases`` offers that restore.
breaking_changes:
  - >-
    Recovery: the risk ``leases`` also counts a lease whose token, or an ancestor of it, has expired. The recovery deleted such an account without
    a question. Run ``protect_vault``, so that the agents record these times. An earlier snapshot with leases has the risk unless it is new.
