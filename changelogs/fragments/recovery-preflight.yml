---
bugfixes:
  - recover_vault - refuse a malformed login, such as a token with a line break or a missing token file, before a node is changed.
  - recover_vault, recover_vault_quorum, recover_vault_login - send the client certificate in ``vault_recovery_auth`` on every connection.
    Every Vault module accepts ``cert_auth_public_key`` and ``cert_auth_private_key``, and reports a refused client certificate as such.
  - recover_vault - if the nodes must restart after the restore, refuse a missing systemd unit or missing root access before a node is changed.
  - recover_vault - join nodes that have no ``retry_join`` through the API. ``vault_unseal`` has the option ``leader_url`` for this, and
    does not advise you to initialize a node that has not joined.
  - recover_vault - if a restored node leaves its cluster (status 530), name a running source cluster as the cause.
