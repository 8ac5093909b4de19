---
minor_changes:
  - The new playbook ``protect_vault`` takes an existing cluster to scheduled snapshots, a proven restore and a recovery kit. It creates the canary and
    the least-privilege logins, and asks for everything that it cannot find out before its first change.
