---
minor_changes:
  - recover_vault - after a mass deletion, the playbook shows the older and the newer state before any change, and asks on a
    terminal. Without a terminal, it restores the older state, and its result begins with the command for the newer one.
  - vault_snapshot_fetch, vault_raft_snapshot_find - return ``passed_over``, the newer states that were not chosen, with the
    reason. The recovery record has the same list.
  - recover_vault - asks for ``vault_recovery_target_token`` on a terminal, if the cluster to replace needs it.
bugfixes:
  - A request for a time within the second of a snapshot no longer skips that snapshot, or gets writes from after that time.
  - assess_vault - the writes after a mass deletion in the archived log count as at risk, because a recovery stops before it.
  - assess_vault - reads the age from the snapshot's header if another tool's snapshot is too large to verify.
  - The agent for pods reports an archived log that it cannot replay.
  - If all snapshots of your cluster are flagged, a recovery no longer chooses a snapshot of another cluster that began to use the store later.
