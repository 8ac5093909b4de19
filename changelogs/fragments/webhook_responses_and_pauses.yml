---
security_fixes:
  - dr_drill - do not send the operator's own Vault token to a DR node when reading the cluster ID of the restored copy.
  - dr_drill, alertmanager_routes - ignore the headers and the body of responses from webhooks and from the readiness check.
    The new ``http_request`` module sends these requests.
  - dr_drill - truncate alert names and start times in drill records.
  - alertmanager_alert_info - reject a response of more than 16 MiB.
  - vault_snapshot - cancel an optional destination that pauses the download for 50 seconds, if a required destination needs the download.
