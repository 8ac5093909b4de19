---
bugfixes:
  - >-
    Monitoring: ``VaultNoLeader`` no longer fires if Prometheus sees only standby nodes of a healthy cluster, or nodes that were never initialized.
    ``deploy_monitoring`` warns if the new alert cannot fire for a cluster. A probe of a single address fires it only with status 474.
  - >-
    Monitoring: With Alertmanager's feature flag ``receiver-name-in-metrics``, ``assess_monitoring`` no longer shows a broken receiver as proven after a
    reload. With that flag, a reload ends the receipt of a delivery test, and receipts of earlier releases do not count.
  - >-
    Monitoring: ``assess_monitoring`` follows a step of ``alert_relabel_configs`` with an empty ``regex``. It ignored the step, and could report ``paged``
    for an alert that Prometheus drops.
minor_changes:
  - >-
    Monitoring: deploy_monitoring, deploy_host_detection - derive the scrape targets and their CA, the Alertmanagers and their peers, the watchdog's servers
    and the scanner's checks from the groups of the inventory, and print them. A set variable wins, and an existing installation stays as it is. A new
    target pages only after it has worked once, or after a day, so the playbooks can run in any order.
  - >-
    Monitoring: deploy_monitoring - install node_exporter and blackbox_exporter for derived targets, and create the canary's secret and login.
