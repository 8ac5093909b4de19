---
bugfixes:
  - protect_vault - the kit no longer stores the path in ``KUBECONFIG``, which overrode that variable during a recovery.
  - recover_vault - with auto-unseal, restart the pods if the first one would keep the name of the temporary cluster.
  - recover_vault - pods with TLS and without ``retry_join`` join although the certificate lacks their IP addresses.
