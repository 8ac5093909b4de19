---
bugfixes:
  - AWS profiles - a profile from ``aws login`` works, because the controller's lock and the execution environment include ``awscrt``. Install the lock again.
  - AWS profiles - for a profile with ``mfa_serial``, the error shows the command that exports the credentials.
  - protect_vault, recover_vault - the installation of ``bubblewrap`` waits up to five minutes for the locks of apt.
  - restore test, escrow snapshots - the sandbox can read the license, the plugins and the seal's files if AppArmor denies it all capabilities, as on Ubuntu 26.04.
  - TLS - if the certificate of Vault or S3 has no subject alternative name, the error says that the server needs another certificate.
security_fixes:
  - restored nodes - an error about the AWS profile of an ``awskms`` seal hides the secrets in the output of a ``credential_process``.
