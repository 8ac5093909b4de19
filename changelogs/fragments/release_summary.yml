---
release_summary: >-
  The first release. The collection takes verified snapshots of Vault and OpenBao, and recovers a cluster from them. It also helps you
  recover certificate authorities, logs, alerting and host monitoring, and measures the recovery times in a quarterly drill.
