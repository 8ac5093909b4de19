---
security_fixes:
  - inline_secrets filter, messages and diffs - recognize secrets inside escaped JSON.
minor_changes:
  - drill_fault - show the state of a systemd unit if the unit is not active before the drill.
