---
security_fixes:
  - >-
    Backups: in a recovery kit, the token of the shell no longer goes to the kit's nodes if ``VAULT_ADDR`` leads to another cluster or nowhere.
    ``assess_vault`` then uses the kit's login, and the other playbooks stop. If ``VAULT_ADDR`` still names a lost node, unset it.
