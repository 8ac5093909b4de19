---
minor_changes:
  - >-
    Monitoring: the critical alert ``VaultAuditDeviceDisabled`` and the metric ``vault_snapshot_audit_devices_disabled`` report a disabled
    audit device after the next backup, without the canary. After an intended removal, run ``custodes snapshot --once --accept-flagged``.
    A backup in pods reports the device only in its log.
