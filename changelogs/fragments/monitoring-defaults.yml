---
breaking_changes:
  - >-
    Monitoring - The servers that ``deploy_monitoring`` installs serve only HTTPS, with a CA of their own, and a new node_exporter has TLS and a login.
    Run ``deploy_host_detection`` first if it checks these servers. Then run ``deploy_monitoring`` without ``--limit``, which moves the collection's clients.
    Give ``https://`` and ``/etc/custodes/monitoring/ca.pem`` to your other clients, such as Grafana or a Prometheus outside of the inventory.
    Remove ``clear_text_login`` from ``custodes_accept_risks``, and replace the password, which has crossed the network in clear text.
  - >-
    Monitoring - An alert that reaches only a mail or a chat has the new verdict ``notified``, and no longer ``paged`` or ``late``.
    ``monitoring_assess_fail_on=late`` fails on it. Route the alert to a pager, or omit its row with ``monitoring_assess_skip``.
  - >-
    Drills - A drill with a fault stops at the risk ``shared_alertmanager_login`` if ``dr_drill_alertmanager_options`` has a password, because the hosts get it.
    Accept the risk for a login that can only read.
security_fixes:
  - >-
    Drills - The hosts of a fault get a login that ends with the fault, and none in a dry run. They got the monitoring's password, so replace that.
bugfixes:
  - >-
    Monitoring - ``deploy_monitoring`` starts a stopped server that demands the login. It failed at the test of that login.
  - >-
    Monitoring - The servers get their login also if host detection checks them. Each scanner counted as too old, even after its upgrade.
  - >-
    Drills - A drill that is interrupted or killed before it has done anything, such as at its first prompt, leaves no record.
    Ctrl-C at a later prompt aborts the drill, which went on with its next part.
