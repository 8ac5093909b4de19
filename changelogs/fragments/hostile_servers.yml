---
security_fixes:
  - HTTP clients - reject a negative chunk size, which bypassed the size limit of a response or crashed the client.
  - watchdog role - a response with many invalid alerts or many small chunks no longer exceeds the memory limit of the service.
  - watchdog and host_detection roles - a webhook that responds slowly can no longer use up the delivery time of the other webhooks.
  - Prometheus, Alertmanager, log backend and step-ca clients - give up on a request after five times the timeout.
  - Vault and step-ca clients - report a redirect to an invalid address as an error, and no longer crash.
