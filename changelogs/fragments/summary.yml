---
release_summary: |
  Exit code 0 now means that nothing is open, and a known harm stops a run before it happens. Snapshots are
  authenticated and locked by default. A recovery writes the data directories of empty nodes, and needs no temporary
  cluster for them. After an intrusion, one command lists what is still open. The internal plugins are gone.

  **Upgrade steps**

  - Read the breaking changes and the removed features of each part that you use. Each entry has its own step.
  - Run your scheduled jobs once by hand, with ``--check`` where they support it. A job can now stop at a risk, and
    then prints its name. Remove the risk, or add that name to ``custodes_accept_risks``.
  - Run ``protect_vault``, and replace your copies of the kit. Earlier kits, snapshots and records still open.
  - Run the other ``deploy_`` playbooks that you use. ``deploy_vault`` restarts each node once.
