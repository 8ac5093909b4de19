---
major_changes:
  - recover_vault - in a kit, one command recovers a cluster onto blank hosts with any names. It installs the saved servers, provides their
    certificates, and restores the snapshot. If you confirm a takeover, it also restarts the backups and updates the kit.
minor_changes:
  - protect_vault - save the configuration, unit and certificates of each server in the kit, and its program and plugins in the store's
    folder ``server-files/``. Exclude that folder from lifecycle rules. ``vault_protect_save_program=false`` turns the upload off.
  - recover_vault - ``vault_recovery_takeover``, ``vault_recovery_seal_lost``, ``vault_recovery_server_secrets``, ``vault_recovery_pki_token``
    and ``vault_binary`` answer the questions about blank hosts. Without a terminal, such a run is a rehearsal by default.
