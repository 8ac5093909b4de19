---
bugfixes:
  - >-
    recover_vault - restart all hosts or pods after each restore that leaves them unsealed, also in place and on a single node.
    They could keep their old Raft TLS keys, and reject a node that restarted or joined with ``tls: unrecognized name``.
    If the playbook cannot restart the nodes, the summary asks for the restart, and does not confirm the fault tolerance.
  - fail_over_vault - do not wait for an SSH tunnel to a host in ``vault_failover_lost`` after the login to that host has failed.
