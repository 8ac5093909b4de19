---
bugfixes:
  - >-
    Recovery: the check for a running source cluster asks every member that the snapshot lists. It passed if only the node that took the snapshot was down.
    If the address of a member is unknown, the result is ``not checked``.
  - >-
    Recovery: with a snapshot that has no manifest, the playbook stops before the restore if a cluster runs at the address of a member of the snapshot.
    It noticed a running source cluster only after the restore.
  - >-
    Recovery: the ``log_key`` of ``vault_store`` also authenticates a directory or a URL in ``vault_recovery_snapshot``, and ``vault_recovery_store``.
    The recovery took the newest snapshot there, even if it was forged.
  - >-
    Recovery: with ``vault_recovery_store``, the default of ``vault_recovery_snapshot`` is ``latest``, as with ``vault_store``.
  - >-
    The playbooks remove their code from a host without ``sudo`` if they log in as root.
