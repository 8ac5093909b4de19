---
security_fixes:
  - >-
    Backups: in a recovery kit, the token of the shell no longer goes to the kit's nodes if ``VAULT_ADDR`` leads to another cluster or nowhere.
    ``assess_vault`` then uses the kit's login, and a playbook that needs the token stops. If ``VAULT_ADDR`` still names a lost node, unset it.
    ``protect_vault`` also stops outside of a kit, before it would send such a token to pods or to the second site.
  - >-
    All jobs and modules: ``VAULT_TOKEN`` and ``~/.vault-token`` no longer go to a node if ``VAULT_ADDR`` reports another cluster ID.
    To use such a token for another cluster, unset ``VAULT_ADDR``, or set the option ``token``.
major_changes:
  - >-
    Backups: ``protect_vault`` with ``vault_protect_replace_keys=true`` replaces the password of the recovery kit, the kit key, the ``log_key`` and all logins.
    Earlier snapshots and their log stay authentic. See the runbook "The kit is lost or stolen".
minor_changes:
  - "Backups: a run of ``protect_vault`` that changes nothing prints only its verdicts and open points. Its page has the rest."
breaking_changes:
  - >-
    Backups: ``protect_vault`` replaces its logins after 90 days, destroys those of earlier kits, and turns off the lockout of ``auth/custodes``.
    Replace your copies of the kit after the first run. If you have created a secret ID for one of its AppRoles, move it to an AppRole of your own.
