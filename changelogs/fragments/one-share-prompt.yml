---
minor_changes:
  - >-
    prove_vault, the search for a secret in the backups, and secret_prompt with ``key_threshold`` ask again after a cut or mistyped key share,
    as a recovery does. The other key holders need not type again.
