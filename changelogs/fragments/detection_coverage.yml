---
breaking_changes:
  - host_detection role - the baseline has a new format. After an upgrade, review the host and run ``custodes detect --rebaseline``.
  - host_detection role - no port is allowed by default. A listener is accepted if it is in the baseline, or is a well-known server that its package confirms.
  - host_detection role - the name of a miner alone has low severity. With a second sign, it is critical.
minor_changes:
  - host_detection role - detects reverse shells, library hijacking, account changes, packet sockets, wiped logs, modified packages, and many more hooks.
  - host_detection role - a daily sweep verifies all packages and searches all local file systems for privileged files. Updates with rpm are recognized.
  - host_detection role - a resident process halves the CPU time of a scan. ``host_detection_resident`` turns it off.
  - agent_service module - installs more than one service and timer.
bugfixes:
  - Host detection scans and sends alerts even if its state directory is missing or read-only, or its configuration or a credential is damaged.
  - A process that blocks reads of its memory no longer hides the findings about other processes and listeners.
  - Host detection no longer lowers a severity because of a name or a control group that any user can choose.
  - Package removals, upgrades of running programs and new ordinary accounts no longer cause findings of medium or higher severity.
