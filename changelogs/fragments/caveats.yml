---
breaking_changes:
  - >-
    Recovery: a recovery stops at the risk ``possible_copy`` if the cluster's name or all of its nodes have changed suddenly, and no recovery explains
    that. It could restore the data of a test copy before. ``recover_vault_secrets`` stops at ``other_cluster``. Name the right snapshot, or accept the risk.
  - >-
    Monitoring: the roles stop at the risk ``clear_text_login`` if another host will send the generated login to a server that they install. If ports
    9090 and 9093 are in a trusted network, add that name to ``custodes_accept_risks`` in the inventory.
bugfixes:
  - >-
    Recovery: a recovery no longer reports too small a loss if a node's clock was ahead. If the store got the data before its date, the plan and the
    lost window begin at that time, and ``rpo_seconds`` is null.
  - >-
    Recovery: the archived log in a directory is read after the Raft index has passed one million. Its segments were intact, but a recovery
    refused their long names, and used only the snapshot.
security_fixes:
  - >-
    Vault: the role ``vault_server`` keeps the server's environment in ``/etc/vault-environment``. After a package upgrade, Vault's user could change it
    in the configuration directory, and so become root. Run ``deploy_vault``, which restarts each node once, and then ``protect_vault``.
