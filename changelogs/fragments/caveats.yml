---
breaking_changes:
  - >-
    Vault: a recovery stops at the risk ``possible_copy`` if the cluster's name or all of its nodes have changed suddenly, and no recovery explains
    that. It could restore the data of a test copy before. ``recover_vault_secrets`` stops at ``other_cluster``. Name the right snapshot, or accept the risk.
