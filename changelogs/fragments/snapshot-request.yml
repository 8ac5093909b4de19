---
bugfixes:
  - >-
    recover_vault, recover_vault_secrets, diff_vault_snapshots - a name such as ``backup.snap`` selects the local file if no
    store has that name, also in a kit. If both exist, the choice is unchanged, and a warning names it.
  - >-
    assess_vault - ``seal_key_lost`` survives a rotation of the seal key once ``prove_vault`` has opened a newer snapshot with
    the escrow snapshot. That also ends ``VaultEscrowOutdated``.
    Repeat a proof from an earlier version, because it does not name its escrow snapshot.
  - >-
    recover_vault - after a replay, the page and the warnings no longer call the age of the data that of the snapshot. Data that
    was stored after the first run began is measured at its choice, and is no longer reported as a difference of the clocks.
