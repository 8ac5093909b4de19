---
breaking_changes:
  - >-
    rotate_root_ca, recover_ca - each part of the estate that the search cannot read is an open user, and so is a server whose
    acceptance of the new root cannot be tested. Run with ``--check``, check these users yourself, and add them to ``ca_rotation_leave_out``.
bugfixes:
  - >-
    rotate_root_ca, ca_issuer - a new root or intermediate in Vault gets its predecessor's addresses for CRLs, OCSP and the issuer.
    New certificates had none. The risk ``lost_issuer_settings`` no longer exists. If an issuer has such settings, the token needs ``patch`` on it.
  - >-
    rotate_root_ca, recover_ca - the search finds certificates in Base64, as in a kubeconfig, and in a PKCS #12 file without a password.
