---
breaking_changes:
  - >-
    Recovery: a recovery stops at the risk ``possible_copy`` if the cluster's name or all of its nodes have changed suddenly, and no recovery explains
    that. It could restore the data of a test copy before. ``recover_vault_secrets`` stops at ``other_cluster``. Name the right snapshot, or accept the risk.
bugfixes:
  - >-
    Recovery: a recovery no longer reports too small a loss if a node's clock was ahead. If the store got the data before its date, the plan and the
    lost window begin at that time, and ``rpo_seconds`` is null.
  - >-
    Recovery: the archived log in a directory is read after the Raft index has passed one million. Its segments were intact, but a recovery
    refused their long names, and used only the snapshot.
