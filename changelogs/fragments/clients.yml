---
minor_changes:
  - >-
    Recovery: ``vault_certificate_command`` lets your own CA sign the certificates of new nodes, in a takeover, in ``replace_vault_node`` and in
    ``install_vault_certificates``.
  - >-
    Recovery: a takeover and ``replace_vault_node`` print one command that gives the new nodes the monitoring, the log pipeline and the scanner of the
    lost ones.
  - >-
    Assessment: ``assess_vault`` lists the steps that a takeover would leave to a person.
breaking_changes:
  - >-
    Recovery: a takeover ends with a read through the clients' address, and fails until that works, because its record met the RTO while the clients
    were down. Run ``protect_vault``, with ``vault_client_addr`` unless ``VAULT_ADDR`` is that address. The record has format 2. After a takeover,
    ``rto_seconds`` ends at that read, or is null without it. Read ``readable_seconds`` for the previous value.
  - >-
    Recovery: ``vault_failover_command`` also runs in a takeover. Let it use ``VAULT_ACTIVE_NODES``, because new nodes have new addresses.
  - >-
    Recovery: a takeover fails unless the backups are known to run. Recover in the kit, with the nodes in the inventory, or run ``protect_vault``
    afterward.
  - >-
    Monitoring: ``assess_monitoring`` and ``deploy_monitoring`` fail for a Vault node of the inventory that no Prometheus scrapes or probes. Add its
    target, or add ``vault_down`` and ``vault_sealed`` to ``monitoring_assess_skip``.
  - >-
    Recovery: a takeover, ``replace_vault_node`` and ``install_vault_certificates`` refuse a ``vault_server_tls_cert`` without the name in the clients'
    address, if the previous certificates had it. Reissue the certificate with that name.
  - >-
    Protection: ``protect_vault`` fails if it reaches the clients' address only through ``HTTPS_PROXY``, because a takeover ignores that variable. If
    your clients use the proxy, export ``VAULT_PROXY_ADDR``.
bugfixes:
  - >-
    Recovery: within 24 hours of a takeover, the same command does not plan another restore of ``latest``.
  - >-
    Failover: ``vault_failover_command`` ends with the playbook. After Ctrl-C, it went on, and could move the clients at any later time.
