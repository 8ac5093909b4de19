---
minor_changes:
  - >-
    Host detection can be deployed before the other components. It no longer reports the ports of a server whose unit a
    playbook of the collection has written, or the collection's logrotate files. Another program in such a unit is still reported.
  - Host detection knows the packaged ``blackbox_exporter`` on port 9115.
bugfixes:
  - >-
    ``VaultNoLeader`` no longer fires if Prometheus sees only standby nodes of a healthy cluster, or nodes that were never
    initialized. ``deploy_monitoring`` warns if the new alert cannot fire for a cluster. A probe of a single address fires it only with status 474.
  - >-
    With Alertmanager's feature flag ``receiver-name-in-metrics``, ``assess_monitoring`` no longer shows a broken receiver as proven
    after a reload. With that flag, a reload ends the receipt of a delivery test, and receipts of earlier releases do not count.
  - >-
    ``assess_monitoring`` follows a step of ``alert_relabel_configs`` with an empty ``regex``. It ignored the step, and could
    report ``paged`` for an alert that Prometheus drops.
