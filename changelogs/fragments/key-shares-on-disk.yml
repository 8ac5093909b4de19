---
security_fixes:
  - >-
    Key shares no longer reach Ansible's temporary module file, which stays after a kill. Without pipelining, this affected ``recover_vault_secrets``,
    ``diff_vault_snapshots``, ``escrow_vault_snapshot``, the role ``vault_server``, and your own tasks with the option ``key_shares``.
    If such a run was killed, delete ``~/.ansible/tmp`` on the controller and on the host that ran the task.
