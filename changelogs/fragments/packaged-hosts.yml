---
bugfixes:
  - recover_vault, replace_vault_node - a host with an installed, stopped server without data counts as blank, for example one from an image
    with the package. Each replaced file stays as ``FILE.before-recovery``.
  - protect_vault - if the nodes share a certificate that lacks their addresses, the run verifies the name in ``leader_tls_servername``.
