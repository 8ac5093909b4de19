---
minor_changes:
  - With the group ``vault_site_b``, ``protect_vault`` installs the agent on both sites, and the recovery kit can fail over and back.
  - The playbook ``assess_vault`` shows the lag of a second site as the data at risk, and reports an old site that is running.
  - The playbook ``review_lost_window`` also finds the record of an unplanned failover of Vault.
