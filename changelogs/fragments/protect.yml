---
minor_changes:
  - The new playbook ``protect_vault`` takes an existing cluster to scheduled snapshots, a proven restore and a recovery kit. It creates the canary and
    the least-privilege logins, and asks for everything that it cannot find out before its first change.
  - With auto-unseal, ``protect_vault`` proves the snapshot on a standby node, now and every night, and makes the escrow snapshot there. It asks for a heartbeat URL,
    and brings the agent's Python packages from the controller.
