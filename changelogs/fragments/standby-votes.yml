---
minor_changes:
  - assess_vault - add the finding ``standby_votes`` for a node of the standby site that votes or will be promoted.
bugfixes:
  - deploy_vault - a node of OpenBao's standby site could become a voter. The nodes now join one at a time. The playbook reads the votes back,
    and demotes such a node, or fails if it has no token for that.
  - assess_vault - a non-voter is up to date only if it reaches the leader's Raft index within 10 seconds. A heartbeat is no longer enough.
  - vault_server, dr_drill, drill_fault - reset systemd's start limit before a start, because the packaged units allow only three starts in 60 seconds.
