---
security_fixes:
  - monitoring_rules, safe_file - never set a setuid or setgid bit, and apply the saved mode of ``prometheus.yml`` only together with its saved owner.
  - host_detection - limit the sockets, listeners and suspicious processes of each user during the scan, and report a failed process scan as a blind spot.
  - host_detection - blind spots, processes that exit during the scan, and the ``at`` jobs of users no longer displace the findings about root.
  - host_detection - report a path through the files of more than eight users as a blind spot.
