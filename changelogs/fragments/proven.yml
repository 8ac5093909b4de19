---
minor_changes:
  - The backup's heartbeat also reports a restore test that has failed twice in a row, or that has stopped.
  - protect_vault - ``vault_protect_prove_again`` works with any seal.
  - assess_vault - the finding ``seal_key_rotated`` reports snapshots that still need a previous version of the seal key.
bugfixes:
  - A failed restore test or ``prove_vault`` ends an earlier proof, in every playbook and in the timer of the restore test.
  - The restore test compares the numbers of secrets with the last test on any host.
  - protect_vault - replace an escrow snapshot that is damaged, or that has failed in ``prove_vault``.
  - prove_vault - use the recovery's stores, namespace and choice of the snapshot and of the escrow snapshot.
