---
security_fixes:
  - dr_drill - the drill refuses a records directory that another user can write to, and signs only the hashes that it computed itself.
  - drill_fault - the description of a fault ends before the first option of the command. Messages hide recognized secrets in the output of a command.
  - New files and directories do not keep a default ACL that they inherit below another user's directory.
  - alertmanager_config - the module does not delete files from a directory of root that has an unexpected group or mode and may have been renamed.
  - A rollback of the Fluent Bit configuration restores the owner and mode of the previous files.
  - Crafted CA bundles, rule files and Vault configurations no longer take quadratic time to parse.
minor_changes:
  - drill_signature - the new option ``sha256`` specifies the hash that the record must have.
