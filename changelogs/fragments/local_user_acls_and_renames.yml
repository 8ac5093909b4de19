---
security_fixes:
  - Modules and the ``vault_server`` role no longer trust a directory that has a POSIX ACL and write permission in its group bits.
  - Modules refuse to give more users access to a private directory that is not empty, if another user could have renamed that directory.
  - alertmanager_config - amtool reads the new configuration from a private temporary directory.
  - drill_fault - the module reads the rollback command from the directory that it checked.
  - The size of Vault's data directory no longer includes the targets of symbolic links.
