---
bugfixes:
  - >-
    PKI: assess_vault, vault_snapshot - report a PKI mount that cannot issue a certificate that a client accepts. A mount that had lost all issuers was
    silent, and its metrics vanished. So were a revoked intermediate or root, an incomplete chain, a violated constraint, a role whose ``not_after`` has
    passed, and a CRL that is missing or cannot be rebuilt. Their deadline is now 0, or their CRL is overdue, so the existing alerts fire.
  - >-
    PKI: assess_vault, vault_snapshot - follow the chain of a PKI issuer through all mounts. A parent that expires earlier now counts even if ``ca_chain``
    lacks it, and a root that another mount has renewed no longer counts as expired.
  - >-
    PKI: rotate_root_ca, recover_ca - stop before the new root signs if a server rejects its test certificate. The CA files of the backup agent, Fluent Bit,
    the canary, the detector and the kit follow the new root. A rotation broke mutual TLS, the backups and the log shipping, and still succeeded.
minor_changes:
  - >-
    PKI: protect_vault - the backup's policy can list the serial numbers of each PKI mount, to recognize a mount that has lost its issuers and has no roles.
    With an older policy, only such a mount is not reported.
  - >-
    PKI: rotate_root_ca, recover_ca - begin with a list of the files, the listeners and the issued certificates that depend on the old root, and print the
    setting that handles each. With Vault, a rotation needs only the new root's name and the renewal tasks, and can replace the intermediates. The new
    variables are ``ca_rotation_files``, ``ca_rotation_restart``, ``ca_rotation_replace_intermediates``, ``ca_rotation_leave_out``,
    ``ca_rotation_retire_without`` and ``ca_rotation_directories``. ``ANSIBLE_STDOUT_CALLBACK=custodes.security_dr.brief`` prints only the plan, the
    progress and the result.
