---
minor_changes:
  - deploy_vault - sets up a second site on the hosts of the group ``vault_site_b``, as non-voters with OpenBao and as a stopped standby with Vault.
  - The recovery playbooks, rebuild_vault, snapshot_vault and back_up_configuration act on the active one of two sites. ``vault_active_site`` overrides it.
bugfixes:
  - vault_cluster_info - with ``wait_for=redundant``, permanent non-voters that are not in ``nodes`` neither lower the expected number of voters
    nor need to be healthy.
