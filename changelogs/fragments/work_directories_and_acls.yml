---
security_fixes:
  - vault_escrow_snapshot module - the ephemeral nodes require a client certificate. A local user could initialize a node, and use it to write files.
  - >-
    vault_recovery, vault_quorum and dr_drill roles - refuse a work directory that another user can change or replace, and a lock ID that is not a plain name.
    A forged journal could make root delete directories on the Vault nodes.
  - A replaced or restored file keeps its ACL. A directory loses its ACLs when a role takes it over from another user.
  - fluent_bit role - a user's link can no longer exclude the log files of other users.
  - monitoring_rules role - if another user can change the rules directory, promtool checks only the syntax of the configuration, and follows no links.
  - ca_rotation role - refuses a ``ca_rotation_bundle`` that is a link of another user.
