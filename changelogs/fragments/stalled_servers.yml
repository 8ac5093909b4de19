---
security_fixes:
  - vault_snapshot - limit the time that a backup waits for the upload, verification and pruning of an optional destination.
  - snapshot stores - hide secrets and escape control characters in the error code of an S3 service.
  - dr_drill - continue the drill if a webhook responds slowly, or sends the header ``Ansible-Facts`` or ``Unreachable``.
  - alertmanager_alert_info, alert_receiver_info, log_marker_info - reject a response with more than one million JSON values.
