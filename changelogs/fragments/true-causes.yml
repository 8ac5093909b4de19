---
bugfixes:
  - >-
    A login that ``token_bound_cidrs``, ``secret_id_bound_cidrs`` or the ``cidr_list`` of a secret ID refuses is no longer blamed on the age of
    the credentials or on a policy. The recoveries, the snapshot agent and the assessment report a token that Vault refuses right after the login.
  - >-
    The recoveries stop before any change if an address reaches several nodes, as a round-robin load balancer does, or if two addresses reach
    the same node. To continue anyway, add ``addresses`` to ``vault_recovery_accept_risks``.
