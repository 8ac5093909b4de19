---
security_fixes:
  - host_detection - findings about processes and listeners have their own limits, and open findings cannot grow beyond the limit of their user.
  - host_detection - a process scan that survives ``SIGKILL`` no longer blocks the run, and the scan no longer accesses the file system of a deleted program.
  - host_detection - the events of one user no longer displace other alerts in the webhook queue. Events about users other than root have the field ``user_id``.
