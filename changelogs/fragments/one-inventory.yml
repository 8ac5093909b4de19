---
minor_changes:
  - >-
    deploy_monitoring, deploy_host_detection - derive the scrape targets and their CA, the Alertmanagers and their peers, the watchdog's servers and the
    scanner's checks from the groups of the inventory, and print them. A set variable wins, and an existing installation stays as it is.
    A new target pages only after it has worked once, or after a day, so the playbooks can run in any order.
  - deploy_monitoring - install node_exporter and blackbox_exporter for derived targets, and create the canary's secret and login.
  - The rollout example has a ``site.yml``, and takes ten commands.
