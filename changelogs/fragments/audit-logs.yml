---
minor_changes:
  - vault_lost_window_review - read audit logs in UTF-16, in tar and ZIP archives, in the formats of ``journalctl``, Docker and CRI with their split lines,
    as indented JSON, JSON arrays and CSV, and in the exports of log stores.
  - vault_lost_window_review - in a source of the type ``audit_file``, Vault's lines in the node's journal or in Docker's log file need no second source.
bugfixes:
  - vault_lost_window_review - count and report messages that ``journalctl`` has left out, entries in an unknown format, and files without an entry.
  - vault_lost_window_review - the number of entries does not depend on line ends or on overlapping copies.
  - vault_lost_window_review - omit the backup's own ``revoke-self`` and the canary's write.
