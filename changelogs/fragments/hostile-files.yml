---
security_fixes:
  - Modules and the agent reach the directory of each file that they write, lock or remove by descriptor. They refuse a
    path with a symbolic link that another user controls, and a directory that another user prepared in a place such as
    ``/tmp``. Links that belong to root in a directory of root, such as ``/var/run``, are still followed.
  - Lock files, state files, log markers and managed configuration files are refused if another user could have planted
    them as a symbolic link, a hard link or a FIFO.
  - drill_fault - refuse a stored rollback command if another user can write to or replace its file or its directory.
  - vault_escrow_snapshot - refuse a ``work_directory`` in which another user can replace the ephemeral node's files.
  - vault_server_config, fluent_bit_config - the diff omits the previous content of a file that belongs to another user.
    It also omits a Vault configuration that the ``vault_server`` role did not write.
