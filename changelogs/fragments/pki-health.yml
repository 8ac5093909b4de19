---
bugfixes:
  - >-
    assess_vault, vault_snapshot - report a PKI mount that cannot issue a certificate that a client accepts. A mount that had lost all issuers was silent,
    and its metrics vanished. So were a revoked intermediate or root, an incomplete chain, a violated constraint, a role whose ``not_after`` has passed,
    and a CRL that is missing or cannot be rebuilt. Their deadline is now 0, or their CRL is overdue, so the existing alerts fire.
  - >-
    assess_vault, vault_snapshot - follow the chain of a PKI issuer through all mounts. A parent that expires earlier now counts even if ``ca_chain`` lacks it,
    and a root that another mount has renewed no longer counts as expired.
minor_changes:
  - >-
    protect_vault - the backup's policy can list the serial numbers of each PKI mount, to recognize a mount that has lost its issuers and has no roles.
    With an older policy, only such a mount is not reported.
