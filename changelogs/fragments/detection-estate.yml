---
minor_changes:
  - host_detection - send critical findings even while the log store is ready.
    To hold them, set ``when`` to ``degraded`` in ``host_detection_delivery``.
  - host_detection - warn that Opsgenie ends on 2027-04-05. Use the type ``jsm``.
bugfixes:
  - host_detection - events that are held while the log store is ready do not fire ``HostDetectionUndelivered``.
  - host_detection - recognize a program that a package update has replaced,
    in the baseline, the allowlists and all process rules.
  - host_detection - report the libraries of a one-file PyInstaller program as one low finding.
  - host_detection, watchdog - Markdown, mentions and HTML in an alert stay text
    in chat services, Opsgenie and Jira Service Management.
