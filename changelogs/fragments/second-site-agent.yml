---
minor_changes:
  - vault_snapshot - with the group ``vault_site_b``, a stopped standby stages and verifies each new snapshot, and an old site that returns after a failover
    uploads nothing. ``deploy_vault_snapshots`` covers both sites.
  - monitoring_rules - add the alert ``VaultStandbySiteLagging``. ``VaultDown`` and the canary ignore a stopped standby.
