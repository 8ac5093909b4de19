---
minor_changes:
  - Every playbook warns about a variable whose name is close to one of the collection's, and about a value that ``-e`` has cut at a blank.
    On a terminal, a run that would change something asks whether to continue. Without one, it continues, and its result repeats the warning.
  - A playbook says which variable it uses if two names for the store, the objective, the product or the key shares have different values.
  - The three assessments and the summary of ``protect_vault`` have one layout. It begins with what needs attention, shows a shared cause once,
    and says how much each good verdict covers. The layout changes no exit code. The JSON of ``assess_vault`` gains the field ``covers``.
bugfixes:
  - assess_vault, protect_vault - no longer report ``survives`` if ``vault_recovery_store`` or ``vault_secrets_store`` sends the recovery to another store.
  - assess_vault - no longer blames a missing permission for an expired or missing token.
  - recover_vault_secrets, diff_vault_snapshots, escrow_vault_snapshot - the sandbox on the controller runs ``vault_binary``.
