---
bugfixes:
  - Every list is complete on OpenBao if the token's policy has a ``pagination_limit``. This includes secrets and the secret IDs of an AppRole.
  - The auth method ``aws_iam`` names the STS endpoint of its ``region`` in the signed request.
  - On Vault Enterprise, the CA modules and the checks after a recovery use the active node instead of a performance standby. A write is repeated after HTTP 412.
  - The review of the lost window retries an overloaded log backend, and requests smaller pages if Loki refuses one. Error messages quote Loki's reason.
  - fluent_bit role - AlmaLinux, CentOS and Amazon Linux get their own package repository, so a mirror needs that directory. The role refuses a distribution
    without a repository before it writes a file.
