---
major_changes:
  - >-
    rotate_root_ca playbook, ca_rotation role - replace the root of a certificate authority without downtime. The new root signs
    certificates only after every host trusts it. The old root is removed only when no certificate needs it and the operator confirms the removal.
  - >-
    recover_ca playbook - distribute the root of a rebuilt certificate authority, reissue all certificates, and verify them.
  - >-
    trust_store role and module - add root certificates to the system, Java and application trust stores, and remove them when
    no server needs them.
minor_changes:
  - >-
    tls_endpoint_info module - verifies the certificates of thousands of endpoints and files with OpenSSL, and reports each expiry date and root CA.
  - >-
    ca_issuer, ca_issuer_info, ca_issue_probe modules - manage and list the roots of a certificate authority, and check that it issues
    certificates.
known_issues:
  - >-
    ca_rotation - cert-manager was tested with its CA issuer only, not with its Vault and ACME issuers.
  - trust_store - support for RHEL and SUSE is based on their manual pages. Only Debian 12 was tested.
