---
minor_changes:
  - vault_snapshot - the backup exports until when the issuers of Vault's PKI mounts can serve their roles, and when their CRLs expire. The alerts are
    ``VaultPkiIssuerExpiring``, ``VaultPkiCrlExpiring`` and ``VaultPkiNotSeen``.
    Run ``protect_vault`` or the role again to add the reads to the backup's policy.
  - assess_vault - the findings ``pki_issuer_expires`` and ``pki_crl_expires`` report these deadlines.
  - assess_vault - the finding ``vulnerable_version`` reports a server with CVE-2026-105816 or GHSA-j6wc-jpvg-xfxq.
