---
bugfixes:
  - >-
    The collection reads a server's configuration with a parser for HCL and JSON. It no longer misses the seal or a setting because of
    a label without quotes, a quoted key, an escape, a heredoc, the alias ``backend`` or a relative ``-config`` path. It reports a file
    that it cannot read.
  - >-
    vault_server role - the protection of the static seal key and of audit stanzas works with every spelling of the installed
    configuration, and with a key in ``BAO_STATIC_SEAL_CURRENT_KEY``. The role stops if it cannot parse the installed file.
  - Configuration snapshots omit and report a server configuration that cannot be parsed, because it may contain the seal key.
  - The Raft peers and votes of a node come from the newest transaction in ``vault.db`` that has a valid checksum.
