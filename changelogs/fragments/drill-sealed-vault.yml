---
bugfixes:
  - >-
    dr_drill - the rehearsal and the drill refuse a fault that can stop a Vault or OpenBao server with a Shamir seal, or with a seal that they cannot read.
    Such a fault left the server sealed. Use the fault ``unreachable`` instead. A ``kubernetes`` fault on a server with auto-unseal now needs ``pods/exec``.
  - >-
    dr_drill - a rollback is done only when the service answers as it did before, and it also starts the units that stopped with ``systemd_unit``.
    A failed rollback aborts the drill, and the error reports it first.
