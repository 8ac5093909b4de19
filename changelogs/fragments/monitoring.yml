---
minor_changes:
  - >-
    Monitoring: the critical alert ``VaultAuditDeviceDisabled`` and the metric ``vault_snapshot_audit_devices_disabled`` report a disabled audit
    device after the next backup, without the canary. After an intended removal, run ``custodes snapshot --once --accept-flagged``. A backup in pods
    reports the device only in its log.
  - >-
    Monitoring: ``assess_monitoring`` reports each Prometheus and Alertmanager whose API needs no login.
  - >-
    Monitoring: in ``watchdog``, a server can have a ``username`` and a ``password_credential``.
breaking_changes:
  - >-
    Monitoring: alerts with the same diagnosis share a runbook, and their ``runbook_url`` names the shared page. The links of installed rules still
    lead there. If ``monitoring_rules_runbook_url`` or ``custodes_docs_url`` names your own copy of the runbooks, update that copy before you run
    ``deploy_monitoring``.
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
    Monitoring: in ``alertmanager_routes``, receivers follow no redirect. Give each receiver its final URL, and run ``test_alert_delivery``. Before
    Alertmanager 0.28, a ``url`` with a password or a token is the risk ``exposed_receiver_url`` too.
  - >-
    Monitoring: ``deploy_monitoring`` and its roles finish their work and then fail if a part is open: a job that the alerts ignore or that lacks
    their metrics, a target without a first scrape, an alert that cannot be evaluated, a node_exporter without its port or textfile directory, or a
    canary's login that was not revoked. Run the playbook once by hand, and follow its open points.
  - >-
    Monitoring: ``deploy_monitoring`` fails if its final assessment cannot run. On Kubernetes, install ``promtool`` on the controller.
  - >-
    Monitoring: on Kubernetes, ``deploy_monitoring`` fails if a workload is lost or cannot be scraped, or if no operator can answer its question. List
    such a workload in ``monitoring_kubernetes_ignore``. To write only the files, set ``monitoring_rules_kubernetes_apply=false``.
  - >-
    Monitoring: ``alertmanager_routes`` stops before a change if Alertmanager would reveal a receiver's secret. Upgrade Alertmanager, or add
    ``exposed_receiver_url``, ``exposed_receiver_option`` or ``exposed_telegram_token`` to ``custodes_accept_risks``.
  - >-
    Monitoring: ``custodes canary --run`` exits 1 if it cannot send its heartbeat, save its report or revoke a lease, and ``custodes watchdog --run``
    if it cannot check a server. Before the upgrade, run both with ``--last``, and fix what they report.
  - >-
    Monitoring: ``assess_monitoring`` no longer reports ``paged`` with a bound that is too short, so ``monitoring_assess_fail_on`` can fail a run that
    passed. Give your routes ``group_by: ['...']``, set ``monitoring_rules_expected_targets``, and assess your own rules on the host of a Prometheus
    2.53 or newer.
  - >-
    Monitoring: with ``alertmanager_routes_install``, an Alertmanager that was set up without peers now gets the group
    ``alertmanager`` as its peers, and restarts once. Open port 9094 between them, or set ``alertmanager_routes_peers`` to ``[]``.
  - >-
    Monitoring: in ``monitoring_rules``, the alert ``HostDetectionBlindSpots`` is named ``HostDetectionBlind`` on every server. Change that name in
    ``monitoring_rules_overrides``, and in your routes, inhibit rules and silences. The filter ``monitoring_rules`` no longer has the option
    ``installed``.
removed_features:
  - >-
    Monitoring: in ``alertmanager_alert``, the alias ``lasts`` is removed. Use ``duration``.
  - >-
    Monitoring: ``watchdog_patience`` is removed. Use ``watchdog_grace_period``.
security_fixes:
  - >-
    Monitoring: anyone who reached port 9093 or 9094 of an Alertmanager that the role installs could silence every alert, and on Debian 12 read the
    URL of its heartbeat. After the upgrade, replace that URL.
bugfixes:
  - >-
    Monitoring: ``assess_monitoring`` counts a time interval that mutes a route, also if it does not apply during the assessment.
  - >-
    Monitoring: the canary and ``review_lost_window`` also report an audit device with ``log_raw``
    if the log pipeline has redacted its tokens.
  - >-
    Monitoring: the runbook link of the alert ``HostDetectionBlindSpots``, which 1.0.0 has installed, works again.
  - >-
    Monitoring: ``test_alert_delivery`` fails if a receiver in ``alert_delivery_receivers`` has no integration. It passed without testing that
    receiver.
  - >-
    Monitoring: a reload of Alertmanager ends the proof of a receiver, whose URL may have changed.
  - >-
    Monitoring: an installed Vault, a stopped Fluent Bit or a Loki that is down at the first ``deploy_monitoring`` pages immediately, and not after a
    day.
  - >-
    Monitoring: the role's routes also group warnings by ``job``, so the warning of a second job does not wait for ``group_interval``.
  - >-
    Monitoring: restarts of Fluent Bit by ``deploy_log_pipeline`` fired ``LogPipelinePrimaryLagging``, ``LogPipelineSecondaryLagging`` and
    ``MonitoringTargetFlapping``. A restart of Prometheus or Alertmanager counted as one more failure in five other alerts.
