---
minor_changes:
  - recover_vault, recover_vault_quorum - the table of steps is only in the record, not in the summary on the terminal.
  - recover_vault, recover_vault_quorum - the record shows an incomplete lock, and the warning names every host that was not locked.
bugfixes:
  - recover_vault_quorum - the summary has no snapshot and no RPO. If lost nodes are absent, it gives the number of voters.
