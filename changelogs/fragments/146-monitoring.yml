---
breaking_changes:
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
