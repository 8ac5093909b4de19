---
bugfixes:
  - >-
    Single secrets: a restore keeps a live secret that no read returns, such as a rotated bind password, and no longer writes a masked URL.
    A deleted LDAP or GCP engine gets its credential back, and the aliases of an AWS role follow its new ID.
minor_changes:
  - "Single secrets: entities, groups, OIDC objects, password policies and the default issuer return. ``*`` names what cannot return."
breaking_changes:
  - >-
    Single secrets: settings and roles are compared by their stored entries. Give the token ``read`` on ``sys/storage/raft/snapshot``, and the run the key shares.
    Otherwise, a hidden secret is ``unknown``, and a write to its object is a risk. If a hidden secret differs, list the object in
    ``vault_secrets_old_secrets`` or ``vault_secrets_live_secrets``.
  - >-
    Single secrets: what a client needs and has not returned fails the run, such as the secret IDs of a deleted AppRole.
    A ``*`` and a deleted auth method also select identities, so take the new number for ``vault_secrets_confirm`` from ``--check``.
