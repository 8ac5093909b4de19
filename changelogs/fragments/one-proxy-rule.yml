---
bugfixes:
  - >-
    Searches in a log backend choose their proxy as the Vault modules do. They honor a network in ``no_proxy``, such as ``10.0.0.0/8``,
    reach loopback directly, and prefer ``HTTPS_PROXY`` to ``https_proxy``.
