---
minor_changes:
  - vault_recovery_kit - a playbook that fails in a kit ends with its message, and prints it once. ``-v`` shows the whole result.
