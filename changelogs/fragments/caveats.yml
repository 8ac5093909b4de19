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
    Vault: ``recover_vault_secrets`` keeps the digits of a decimal number, such as ``1.10``, in the restored secret, in the safety copy and
    in ``vault_secrets_to``. It also no longer replaces a value that a client writes while the playbook stores the safety copy.
  - >-
    Vault: a planned failover also blocks root's clients on the old nodes, so no acknowledged write misses the last snapshot.
  - >-
    Vault: ``deploy_vault`` stops if the file of a ``file://`` seal key has another key than in its previous run, unless that key is kept as
    ``previous_key``. The role records the checksums in ``seal-keys.sha256``, beside the configuration.
  - >-
    Monitoring: ``deploy_monitoring`` no longer assesses a Prometheus from which ``monitoring_rules_state=absent`` has removed the alerts.
  - >-
    Vault: a recovery ends with an open point if OpenBao's archived log does not show the outcome of a transaction at the instant of the
    snapshot. The replay could take the wrong outcome without a report.
  - >-
    Vault: after an interrupted upload, a recovery no longer takes a sealed node for a sign of the restore while the leader still has
    the previous data. It uploads the snapshot again.
  - >-
    Vault: the replay of the archived log for ``latest`` uses the backup's ``max_key_loss_percent`` to recognize a mass deletion.
    After a snapshot of an earlier release, it still uses 50 percent.
  - >-
    Recovery: a recovery no longer reports too small a loss if a node's clock was ahead. If the store got the data before its date, the plan and the
    lost window begin at that time, and ``rpo_seconds`` is null.
  - >-
    Recovery: the archived log in a directory is read after the Raft index has passed one million. Its segments were intact, but a recovery
    refused their long names, and used only the snapshot.
  - "Backups: ``list_vault_snapshots`` reads each manifest once. A long list read each one about twenty times."
  - >-
    Backups: the kit's ``protect-vault.yml`` uses the kit's node if ``VAULT_ADDR`` serves no requests, such as the address of a lost node.
  - >-
    Monitoring: ``deploy_monitoring`` shows the selected rules in one line for each server, and no longer ends with its own command.
  - >-
    Vault: with key shares, ``diff_vault_snapshots`` shows a KV secret that was deleted and created again, also if its version number is the same.
security_fixes:
  - >-
    Vault: ``deploy_vault`` no longer shows the credentials of a URL in ``vault_server_package``.
  - >-
    Drill: the automatic rollback of a fault no longer writes the output of its command to the journal, where it was not redacted.
  - >-
    Vault: the role ``vault_server`` keeps the server's environment in ``/etc/vault-environment``. After a package upgrade, Vault's user could change it
    in the configuration directory, and so become root. Run ``deploy_vault``, which restarts each node once, and then ``protect_vault``.
