---
minor_changes:
  - >-
    protect_vault, deploy_vault_snapshots - The agent in the CronJob has the same code as the agent on hosts, in several ConfigMaps.
    It now checks the rules of the bucket, and finds a snapshot that a delete marker hides.
