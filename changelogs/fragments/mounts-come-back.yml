---
minor_changes:
  - >-
    recover_vault_secrets - compare and restore the settings and roles of every engine and auth method by the mount's own description, with the secrets
    that no read returns. A deleted database mount or auth method comes back, with the passwords of its users and the aliases of its entities.
    The result names the stored entries that do not return, and each object that cannot return.
  - >-
    recover_vault_secrets - without a snapshot or a time, find the last state that has a deleted object, and say when it vanished.
    ``vault_secrets_paths`` accepts commas between paths.
bugfixes:
  - recover_vault_secrets - a revoked or disabled issuer, a moved mount and an AppRole with another role ID no longer count as ``same``.
  - recover_vault_secrets - a role in an auth method that was enabled again returns with the method's configuration and aliases. No login worked.
  - recover_vault_secrets - restore the settings of a PKI mount without ``aia_path``, and the metadata in a KV mount of OpenBao with ``metadata_cas_required``.
  - >-
    A time selects the last snapshot before it even if that one is flagged, unless its Raft index has decreased. ``vault_secrets_to`` and
    ``recover_vault`` used an older state.
  - >-
    recover_vault_secrets - restore RSA transit keys, and issuers with a ``manual_chain`` or a revoked intermediate. A recreated HMAC key and a
    soft-deleted key no longer count as ``same``. The time for revocations grows with their number, and not with its square.
security_fixes:
  - >-
    recover_vault_secrets - an issuer returns with the revocations of all issuers that have its key and subject. If you have restored a renewed or
    cross-signed CA without its twin, revoked certificates may be valid again. Run the restore again with the same snapshot.
