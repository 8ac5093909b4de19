---
bugfixes:
  - >-
    recover_vault, recover_vault_secrets, diff_vault_snapshots - a name such as ``backup.snap`` selects the local file if no
    store has that name, also in a kit. If both exist, the choice is unchanged, and a warning names it.
