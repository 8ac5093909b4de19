---
minor_changes:
  - agent services - the roles check that the service can read its CA certificates, client certificate, key and token file before they install it.
bugfixes:
  - backups, joins and step-downs work if the ``api_addr`` of every node is a load balancer.
  - backups - a token with one use is enough, because the download is the first request that uses the token.
  - backups - if a cluster with auto-unseal ends a snapshot early, the message names the seal as the likely cause.
  - Raft operations on a cluster with another storage name that storage and ``operator migrate``.
  - agent services - a failed first run shows only its own journal and report.
  - recover_vault - on OpenBao, an invalid token is reported as such, not as an unreadable canary.
  - S3 stores - if CompleteMultipartUpload fails with HTTP 500, the upload is completed without the list of checksums.
