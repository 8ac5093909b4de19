---
breaking_changes:
  - >-
    Monitoring: ``deploy_monitoring`` and its roles finish their work and then fail if a part is open: a job that the alerts ignore or that lacks their metrics,
    a target without a first scrape, an alert that cannot be evaluated, a node_exporter without its port or textfile directory, or a canary's login that was not revoked.
    Run the playbook once by hand, and follow its open points.
  - "Monitoring: ``deploy_monitoring`` fails if its final assessment cannot run. On Kubernetes, install ``promtool`` on the controller."
  - >-
    Monitoring: on Kubernetes, ``deploy_monitoring`` fails if a workload is lost or cannot be scraped, or if no operator can answer its question.
    List such a workload in ``monitoring_kubernetes_ignore``. To write only the files, set ``monitoring_rules_kubernetes_apply=false``.
  - >-
    Monitoring: ``alertmanager_routes`` stops before a change if Alertmanager would reveal a receiver's secret. Upgrade Alertmanager, or add ``exposed_receiver_url``,
    ``exposed_receiver_option`` or ``exposed_telegram_token`` to ``custodes_accept_risks``.
  - >-
    Monitoring: ``custodes canary --run`` exits 1 if it cannot send its heartbeat, save its report or revoke a lease, and ``custodes watchdog --run`` if it cannot check a server.
    Before the upgrade, run both with ``--last``, and fix what they report.
  - >-
    Monitoring: ``assess_monitoring`` no longer reports ``paged`` with a bound that is too short, so ``monitoring_assess_fail_on`` can fail a run that passed.
    Give your routes ``group_by: ['...']``, set ``monitoring_rules_expected_targets``, and assess your own rules on the host of a Prometheus 2.53 or newer.
  - >-
    Host detection: the deployment fails if it cannot derive the checks of Vault and of the log backend from the inventory. Correct the variable that it names,
    or set ``host_detection_infrastructure``.
  - >-
    alertmanager_routes - with ``alertmanager_routes_install``, an Alertmanager that was set up without peers now gets the
    group ``alertmanager`` as its peers, and restarts once. Open port 9094 between them, or set ``alertmanager_routes_peers`` to ``[]``.
  - >-
    host_detection - a host that was set up without checks now checks the Vault nodes and the log backend that it reaches.
    To keep it without checks, set ``host_detection_infrastructure`` to ``{}``.
  - >-
    monitoring_rules - the alert ``HostDetectionBlindSpots`` is named ``HostDetectionBlind`` on every server. Change that
    name in ``monitoring_rules_overrides``, and in your routes, inhibit rules and silences. The filter ``monitoring_rules``
    no longer has the option ``installed``.
bugfixes:
  - "Monitoring: ``test_alert_delivery`` fails if a receiver in ``alert_delivery_receivers`` has no integration. It passed without testing that receiver."
  - "Monitoring: a reload of Alertmanager ends the proof of a receiver, whose URL may have changed."
  - "Monitoring: an installed Vault, a stopped Fluent Bit or a Loki that is down at the first ``deploy_monitoring`` pages immediately, and not after a day."
  - "Monitoring: the role's routes also group warnings by ``job``, so the warning of a second job does not wait for ``group_interval``."
removed_features:
  - >-
    host_detection - the metric ``host_detection_blind`` is removed. Use ``host_detection_blind_spots``. If an agent exports
    only the removed metric, run ``deploy_host_detection`` before ``deploy_monitoring``.
  - >-
    host_detection - the role no longer removes the units ``degraded-detection.timer`` and ``degraded-detection.service``.
    If a host still has them, disable the timer, delete both files in ``/etc/systemd/system``, and move their drop-ins to ``custodes-detection``.
  - >-
    host_detection, host_detection_info, watchdog - results, ``summary.json`` and the agent's JSON output no longer repeat
    values under earlier keys. Read ``blind_spots`` for ``blind``, ``checked_at`` for ``looked``, ``failure_seconds`` for
    ``silent``, and ``differences`` for ``what`` in the evidence of a finding.
  - alertmanager_alert - the alias ``lasts`` is removed. Use ``duration``.
  - watchdog - ``watchdog_patience`` is removed. Use ``watchdog_grace_period``.
