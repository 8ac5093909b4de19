---
minor_changes:
  - review_lost_window playbook - lists the changes between the snapshot and the recovery from the audit log, and withdraws access that is valid again.
  - vault_canary role - ``vault_canary_audit_backends`` alerts if the audit log does not reach both backends, or contains secrets in clear text.
  - vault_snapshot role - the manifest identifies the salt of each audit device. Run the role with a token again to update the backup's policy.
