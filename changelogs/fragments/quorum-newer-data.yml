---
breaking_changes:
  - >-
    Recovery: ``recover_vault_quorum`` stops at a risk if a reachable lost node has newer data than every survivor. It discarded these writes.
    Start that node instead. To recover without its writes, add ``-e custodes_accept_risks=newer_data:HOST``.
bugfixes:
  - >-
    Recovery: when a recovery or a failover sets a node's data aside, it moves or copies only ``vault.db``, ``raft/`` and ``node-id``.
    It also moved certificates and plugins out of the data directory, so that the server did not start.
  - >-
    Recovery: a resumed ``recover_vault_quorum`` no longer takes a survivor's cluster port for that of a lost node with the same IP address.
    Its plan no longer asks for one key share if the threshold is unknown.
