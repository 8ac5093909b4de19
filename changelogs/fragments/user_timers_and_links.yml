---
security_fixes:
  - host_detection - a user's timers, home directory and links in ``/tmp`` no longer displace the findings about root.
  - host_detection - do not quote a private file if a user has replaced their home directory with a link.
  - host_detection - limit the memory that long paths of a user's files and listening programs take.
  - host_detection, watchdog - if a webhook refuses a batch with a status such as 403 or 406, send each event separately.
