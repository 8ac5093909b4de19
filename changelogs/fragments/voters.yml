---
minor_changes:
  - The new module ``vault_raft_promote`` promotes permanent non-voters of an OpenBao cluster.
bugfixes:
  - recover_vault_quorum - on OpenBao, the permanent non-voters that the playbook promotes stay voters. The login needs ``update`` on
    ``sys/storage/raft/promote``. Without it, the record does not report fault tolerance and lists the commands to run.
  - vault_cluster_info - ``wait_for=redundant`` does not count the votes of nodes that autopilot will demote. This also applies to recoveries,
    drills and rolling restarts.
