---
bugfixes:
  - >-
    A login that ``token_bound_cidrs``, ``secret_id_bound_cidrs`` or the ``cidr_list`` of a secret ID refuses is no longer blamed on the age of
    the credentials or on a policy. The recoveries, the snapshot agent and the assessment report a token that Vault refuses right after the login.
  - >-
    The recoveries stop before any change if an address reaches several nodes, as a round-robin load balancer does, or if two addresses reach
    the same node. To continue anyway, add ``addresses`` to ``vault_recovery_accept_risks``.
  - >-
    A message names the cause if a store's prefix has a stray blank or quote, if a node's address is invalid, or if Ansible misreads an inventory
    because of a byte order mark, UTF-16 or an invisible character. A playbook stops if it needs the hosts of such an inventory.
  - >-
    With ``hash_behaviour=merge``, an empty dictionary now turns off the defaults of ``vault_server_telemetry``, ``monitoring_rules_kubernetes_labels``,
    ``dr_drill_abort_labels`` and ``dr_drill_alerting_labels``. Other dictionaries are still merged with the defaults.
