---
minor_changes:
  - >-
    Vault modules - share the same connection and authentication options. Set them once with ``module_defaults`` for the action group
    ``custodes.security_dr.vault``.
