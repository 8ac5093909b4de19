---
bugfixes:
  - monitoring_rules role - the alert for unreadable locations is ``HostDetectionBlind``. A server that has it as ``HostDetectionBlindSpots`` keeps that name,
    and overrides accept both. The alert also fires for agents that export only ``host_detection_blind``.
  - alertmanager_config - recognize the file of every release, never overwrite a ``.orig`` file, and match both names of ``HostDetectionBlind`` in ``config``.
  - alertmanager_alert - accept ``lasts``.
  - tls_endpoint_info - also return ``good``, ``why``, ``verifies`` and ``looked_at``.
  - trust_store - accept ``census``, ``census_max_age``, ``elsewhere`` and the scans of every release. Update a bundle of any release after the distribution
    has removed a root.
