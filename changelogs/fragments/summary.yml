---
release_summary: >-
  Vault, the monitoring and the hosts each have an assessment that changes nothing. The alerts and the logs also install in Kubernetes
  without an inventory. The kit replaces one lost node, reads a secret while Vault is down, and recovers without a flood of leases.
  The upgrade steps are in ``docs/reference/upgrading.md``.
