---
bugfixes:
  - >-
    Alerts: ``VaultDiskTooSmall`` also counts the 48 MiB that the server reserves, as a restore does. Run ``deploy_monitoring``.
