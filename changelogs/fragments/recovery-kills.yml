---
bugfixes:
  - vault_recovery - the same command finishes a recovery after the controller or a node was killed. On inventory hosts,
    the playbook starts the nodes that died. If a node cannot go on with data that only this recovery has written, the
    playbook moves that data to a subdirectory, and never deletes it.
  - vault_recovery - if the leader died during a restore on all nodes, the error names this cause, not the list of nodes.
