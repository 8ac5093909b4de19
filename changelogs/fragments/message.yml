---
minor_changes:
  - vault_recovery_kit - with ansible-core 2.19 or newer, a playbook that fails in a kit ends with its message, and prints it once.
    ``-v`` shows the whole result.
