---
major_changes:
  - >-
    dr_drill - a rehearsal with an inventory finds the parts of a drill on the hosts, and writes ``drill.yml`` for your review. A drill of all parts then
    needs four values. Its default fault, ``unreachable``, blocks one address on the chosen hosts, and stops no server.
minor_changes:
  - >-
    dr_drill - each host, endpoint and Alertmanager has its own verdict, and each part says how many of those that were found it covers.
    A quarter is complete when all parts that the hosts have were drilled.
bugfixes:
  - >-
    dr_drill - a part fails if the backup timer is stopped, a scanner is blind, no working job renews a certificate, a Prometheus reaches no Alertmanager,
    or the primary log backend has received the line despite the fault. Such drills passed.
  - dr_drill - a part that a real alert keeps from running gets a finding, and its earlier pass no longer counts for the quarter.
  - dr_drill - the time of the logs part begins with the test line, so a slow controller or host no longer misses the objective.
  - dr_drill - an earlier page in a webhook no longer blocks the monitoring part.
  - dr_drill - a relative path, such as an output's ``ca_file``, is also found beside the inventory, and a wrong one is reported instead of missing variables.
  - >-
    drill_report - drills without an environment belong to the only named one, so a quarter has one row.
    Only the restore tests that the timer has started count as nightly tests, once ``protect_vault`` has updated the agents.
