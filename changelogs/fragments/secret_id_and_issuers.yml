---
security_fixes:
  - >-
    vault_snapshot role - bind the secret ID of a Vault node to the IP address in its own URL, test the login from every host, and destroy a replaced
    secret ID. The role warns if a secret ID never expires or works from any address. ``vault_snapshot_admin`` needs ``update`` on
    ``secret-id-accessor/lookup`` and ``secret-id-accessor/destroy``.
minor_changes:
  - vault_snapshot_access - add ``secret_id_cidrs``, and destroy the secret ID that ``current_secret_id`` replaced.
bugfixes:
  - AppRole and PKI - report a response with a wrong type or a missing field as an error instead of a traceback.
  - ca_issuer_info - report an invalid certificate in the ``error`` field of its issuer, and still list the other issuers.
  - step-ca - show the reason for an unrecognized TLS error instead of unrelated advice.
