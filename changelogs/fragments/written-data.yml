---
major_changes:
  - >-
    recover_vault - the playbook writes the snapshot into the data directories of empty nodes in the inventory, and starts the servers on it.
    It needs no temporary cluster for that. Pods, a cluster that has data and untested server versions still use the server's restore API.
    To use that API everywhere, set ``vault_recovery_method=api``.
breaking_changes:
  - >-
    Recovery: a restore through the API no longer stops the other empty nodes. It restores on all nodes, and then restarts them. Leave
    ``vault_recovery_method`` at ``auto``, and give the hosts room for the snapshot in ``/var/tmp``, so that the playbook writes their data directories.
  - >-
    Recovery: step 3 is named ``Prepare the nodes``. The record of written nodes has ``Write the data directories`` in place of the steps
    ``Initialize a temporary cluster`` and ``Restore the snapshot``. Test for ``status`` in place of the name of a step.
  - >-
    Recovery: the journal has format 3. This release resumes the journals of earlier ones, but they cannot resume its journal.
    Finish a recovery with the release that last ran it, or with a newer one.
