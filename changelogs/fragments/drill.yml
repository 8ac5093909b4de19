---
major_changes:
  - >-
    Drill: dr_drill - a rehearsal with an inventory finds the parts of a drill on the hosts, and writes ``drill.yml`` for your review. A drill of all parts
    then needs four values. Its default fault, ``unreachable``, blocks one address on the chosen hosts, and stops no server.
minor_changes:
  - >-
    Drill: dr_drill - each host, endpoint and Alertmanager has its own verdict, and each part says how many of those that were found it covers. A quarter is
    complete when all parts that the hosts have were drilled.
bugfixes:
  - >-
    Drill: dr_drill - a part fails if the backup timer is stopped, a scanner is blind, no working job renews a certificate, a Prometheus reaches no
    Alertmanager, or the primary log backend has received the line despite the fault. Such drills passed.
  - >-
    Drill: dr_drill - a part that a real alert keeps from running gets a finding, and its earlier pass no longer counts for the quarter.
  - >-
    Drill: dr_drill - the time of the logs part begins with the test line, so a slow controller or host no longer misses the objective.
  - >-
    Drill: dr_drill - a rehearsal warns if the drill would not start for lack of ``dr_drill_alertmanagers``.
  - >-
    Drill: dr_drill - an earlier page in a webhook no longer blocks the monitoring part.
  - >-
    Drill: dr_drill - a relative path, such as an output's ``ca_file``, is also found beside the inventory, and a wrong one is reported instead of missing
    variables.
  - >-
    Drill: drill_report - drills without an environment belong to the only named one, so a quarter has one row. Only the restore tests that the timer has
    started count as nightly tests, once ``protect_vault`` has updated the agents.
  - >-
    Drill: dr_drill - the rehearsal and the drill refuse a fault that can stop a Vault or OpenBao server with a Shamir seal, or with a seal that they cannot
    read. Such a fault left the server sealed. Use the fault ``unreachable`` instead. A ``kubernetes`` fault on a server with auto-unseal now needs
    ``pods/exec``.
  - >-
    Drill: dr_drill - a rollback is done only when the service answers as it did before, and it also starts the units that stopped with ``systemd_unit``. A
    failed rollback aborts the drill, and the error reports it first.
