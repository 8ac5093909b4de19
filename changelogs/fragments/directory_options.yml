---
breaking_changes:
  - >-
    Options and variables with ``folder`` in their name now use ``directory``, and those with ``folders`` use ``directories``. For example,
    ``vault_recovery_create_folders`` is now ``vault_recovery_create_directories``. Update saved variable files, because Ansible ignores an unknown
    variable.
