---
bugfixes:
  - prove_vault - start the new program with the configuration of each node. A missing ``disable_mlock``, or any other setting that
    stops the program, now breaks the upgrade. If a node's configuration cannot be read, the verdict is ``unknown`` instead of ``safe``.
  - prove_vault - compare the rights that templated policies give to each entity. Vault 2.0 and OpenBao 2.7 refuse values such as ``ops+ci``.
  - recover_vault_secrets, prove_vault and the restore test - the isolated node serves requests if its only audit device is a socket that no
    manifest lists, or a file below ``/usr``. If the node cannot get the device's target, the error names that target.
