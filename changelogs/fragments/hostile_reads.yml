---
security_fixes:
  - >-
    Modules and the agent refuse a FIFO, and a link that another user controls, when they read a token file, a credential, a certificate file, a JSON
    file or the log of a ``file`` backend. They still follow links that only root or the current user controls, and the links in Kubernetes volumes.
bugfixes:
  - >-
    vault_cluster_info module - a node with an untrusted certificate no longer hides the other nodes. The module returns the problem in
    ``config_errors``.
