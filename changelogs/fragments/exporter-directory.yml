---
bugfixes:
  - protect_vault, and the roles vault_snapshot, vault_restore_test, vault_canary and fluent_bit - the metrics go to the directory of the running
    node_exporter, unless you have set another directory than the default. The run warns if the exporter reads no directory.
  - vault_snapshot role - the agent can write to a metrics directory that only the exporter's user could write to. Other writers keep their access.
