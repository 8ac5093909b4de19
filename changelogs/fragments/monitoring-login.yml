---
breaking_changes:
  - >-
    Monitoring: a Prometheus or Alertmanager that the roles install demands a generated login, and restarts once. Run ``deploy_monitoring`` without
    ``--limit``. Then give the user ``custodes`` and the password in ``/etc/custodes/monitoring/password`` of the servers to your own clients:
    Grafana, a federating Prometheus, other senders of alerts, health checks of a load balancer, and ``amtool`` on other hosts
    (``--http.config.file``). To keep a server open, set ``monitoring_rules_login`` or ``alertmanager_routes_login`` to ``false``.
  - >-
    Monitoring: if ``host_detection_infrastructure`` lists such a server, run ``deploy_host_detection`` before ``deploy_monitoring``. The new scanner
    counts HTTP 401 as healthy.
  - >-
    Monitoring: ``assess_monitoring``, ``test_alert_delivery`` and the drill read that login with ``become`` on the servers. Without that right, or
    without the inventory, set ``monitoring_username`` and ``monitoring_password``, and for the drill ``url_username`` and ``url_password`` in
    ``dr_drill_alertmanager_options``.
  - >-
    alertmanager_routes - receivers follow no redirect. Give each receiver its final URL, and run ``test_alert_delivery``. Before Alertmanager 0.28, a
    ``url`` with a password or a token is the risk ``exposed_receiver_url`` too.
security_fixes:
  - >-
    Monitoring: anyone who reached port 9093 or 9094 of an Alertmanager that the role installs could silence every alert, and on Debian 12 read the
    URL of its heartbeat. After the upgrade, replace that URL.
minor_changes:
  - "Monitoring: ``assess_monitoring`` reports each Prometheus and Alertmanager whose API needs no login."
  - watchdog - a server can have a ``username`` and a ``password_credential``.
