---
minor_changes:
  - drill_step, drill_fault_options - new module and new filter for the dr_drill role.
  - dr_drill - the role reports all invalid settings together, including an incomplete ``dr_drill_certificates_renew``.
  - dr_drill - the Vault part ignores ``vault_recovery_nodes``, so a drill can use the variables file of a recovery.
bugfixes:
  - dr_drill - the recovery time does not include the cleanup after a killed drill.
  - dr_drill - with ``--check``, each part runs as in a rehearsal.
  - dr_drill - a relative path to the CA of Alertmanager or of the endpoints is relative to the working directory.
