---
minor_changes:
  - assess_vault - finds the stores of a protected cluster in its kit or on its hosts. In a kit, it also uses the kit's address and logins.
  - assess_vault - the row ``cluster_lost`` says whether the kit can rebuild the machines.
  - The finding ``kit_outdated``, the metric ``vault_snapshot_kit_outdated`` and the alert ``VaultKitOutdated`` report
    that the version or the nodes have changed since the kit was written.
bugfixes:
  - S3 stores - without ``server_side_encryption``, an upload to a service that refuses ``aws:kms`` uses another encryption and warns, instead of failing.
  - back_up_configuration - removes its temporary archives from all hosts after a failed upload.
