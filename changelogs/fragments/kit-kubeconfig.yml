---
bugfixes:
  - protect_vault - the kit no longer stores the path in ``KUBECONFIG``, which overrode that variable during a recovery.
