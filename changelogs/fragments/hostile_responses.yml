---
security_fixes:
  - Vault client - ignore the charset of a response. A server could select a codec that is slow or raises an exception.
  - S3 stores - reject XML that expands in memory, such as a DTD with entities, and limit a listing to 256 MiB of memory.
  - step-ca - limit the list of provisioners to 64 MiB of memory.
bugfixes:
  - vault_cluster_info - report all nodes even if the active node answers the request for the Raft configuration with an error.
  - Vault client and step-ca - report an invalid host name, such as a leader address with an empty label, as an error instead of a traceback.
