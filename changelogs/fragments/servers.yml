---
breaking_changes:
  - >-
    Recovery: ``vault_recovery_method: auto`` writes the data directories only if a restore test has proven that with the nodes' version, and otherwise
    uses the server's API. After the upgrade, run ``protect_vault`` with ``-e vault_protect_prove_again=true``, which lets the test take a snapshot of its
    isolated node. To write without that evidence, set ``vault_recovery_method: write``.
minor_changes:
  - "Recovery: the restore test tries a written data directory with your own server program, so recoveries can write with any version that passes."
  - >-
    Backups: configurations for new Vault nodes, and for nodes with a log archive, have ``raft_wal = false``, because the default of Vault 2.3 would end
    the archive. The next ``deploy_vault`` restarts a node that has an archive.
  - "Backups: the alert ``VaultLogArchiveNodeUnready`` fires for a node that could not archive the log as the leader."
  - "Backups: recognize the cluster names that OpenBao 2.8 generates, and ``auto_join_plugin``."
bugfixes:
  - >-
    Backups: a proof ends when the server's program or its seal changes. The nightly test and ``protect_vault`` then repeat it. With a Shamir seal,
    ``protect_vault`` needs the key shares again after an upgrade of the server.
  - "Recovery: refuse a cluster address that Raft or the peers cannot use, and a disk without room for the space that the server reserves."
  - "Recovery: keep a directory ``raft/`` that is a mount or a link, and the exact content of the file ``node-id``."
  - "Recovery: the list of lost changes no longer takes a request that a standby of OpenBao 2.8 has forwarded for a success."
