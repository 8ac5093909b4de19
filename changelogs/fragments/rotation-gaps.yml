---
breaking_changes:
  - >-
    rotate_root_ca, recover_ca - each part of the estate that the search cannot read is an open user, and so is a server whose
    acceptance of the new root cannot be tested. Run with ``--check``, check these users yourself, and add them to ``ca_rotation_leave_out``.
  - >-
    rotate_root_ca - an address for CRLs or issuers that the old and the new CA would share, such as ``pki/crl``, is the risk ``default_issuer_url``
    or ``shared_issuer_url``. Clients that fetch CRLs rejected the certificates of one CA. The guide shows how each issuer gets its own addresses.
  - >-
    rotate_root_ca, recover_ca - a run that changes the CAs of the recovery kit ends with an open point until ``protect_vault`` has published them.
bugfixes:
  - >-
    rotate_root_ca, recover_ca - an auth method ``cert`` that checks the old CA's CRL gets the CRL of the new CA too. Revoked new certificates could log in.
    The token needs ``list``, ``read`` and ``update`` on ``auth/MOUNT/crls``. A CRL that does not come from a PKI mount's URL is an open user.
  - >-
    rotate_root_ca - an accepted risk no longer permits the retirement while a CA file is known to lack the new root.
  - >-
    rotate_root_ca, ca_issuer - a new CA in Vault keeps its predecessor's ``usage``, ``revocation_signature_algorithm`` and key usage ``DigitalSignature``.
  - >-
    rotate_root_ca, ca_issuer - a new root or intermediate in Vault gets its predecessor's addresses for CRLs, OCSP and the issuer.
    New certificates had none. The risk ``lost_issuer_settings`` no longer exists. If an issuer has such settings, the token needs ``patch`` on it.
  - >-
    rotate_root_ca, recover_ca - the search finds certificates in Base64, as in a kubeconfig, and in a PKCS #12 file without a password.
