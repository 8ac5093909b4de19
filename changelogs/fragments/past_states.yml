---
bugfixes:
  - "Vault: every job that unseals a snapshot accepts the key shares from both sides of a rekey in ``vault_key_shares``, in any order."
  - "Vault: the escrow snapshot checks the free disk space and memory on the controller and on ``vault_escrow_host`` too."
security_fixes:
  - "Vault: on a host that runs the sandbox for the controller, sudo's ``log_input`` no longer records the key shares, the token or the store's keys."
minor_changes:
  - "Vault: ``vault_escrow_seal_type`` defaults to the seal of the snapshot."
breaking_changes:
  - "Vault: ``custodes restore-test`` has no ``--escrow``, which only ``protect_vault`` used. Run ``protect_vault`` or ``escrow_vault_snapshot`` instead."
