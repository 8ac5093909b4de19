---
minor_changes:
  - The playbooks ``fail_over_vault`` and ``fail_back_vault`` move Vault or OpenBao to a second site, the inventory group ``vault_site_b``, and back.
  - The page of a quorum recovery has no row for the age of a snapshot, because that recovery uses none.
bugfixes:
  - A listing of a bucket no longer warns that the store does not exist on this host.
