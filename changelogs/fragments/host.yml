---
bugfixes:
  - >-
    Vault servers: the role ``vault_server`` works on hosts that enforce SELinux, and a failover can check their seal.
    Both checks gave systemd a file in ``/tmp``, which it may not read there. They now use ``/run``.
