---
minor_changes:
  - The rehearsal of a drill names a firing alert that would abort the drill. In check mode, ``drill_fault`` returns it as ``would_stop``.
bugfixes:
  - A relative path on the controller starts at the working directory also in the deployment of servers and agents, the CA playbooks, the drill,
    the escrow, the recovery of single secrets, the comparison of snapshots and the review of the lost window.
    A file that a role finds beside your own playbook still comes first.
  - The plans of a recovery and of a failover no longer show a negative age for a snapshot with a future date.
