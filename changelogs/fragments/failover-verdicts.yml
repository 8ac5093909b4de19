---
minor_changes:
  - The record of a failover has ``fenced_at``, ``missing_entries`` and ``set_aside``. Its summary says whether the loss of writes is known.
  - If one node of a site has survived, ``fail_over_vault`` and ``recover_vault_quorum`` compare its Raft index with the other site, and recommend the newer copy.
bugfixes:
  - A failover waits for the election of a leader instead of taking a healthy site for a lost one. It looks at both sites again before its first change.
  - The recovery point and the lost window of a failover end at the fence, not at the start of the run.
  - A failback names the hosts that may have accepted writes after the failover, and the directories with their data.
  - A journal that has changed nodes no longer expires after a day.
  - A failover of OpenBao restores the votes before it runs ``vault_failover_command``. The timeout also ends the children of that command.
  - A recovery no longer restarts all nodes twice, and the start limit of a systemd unit no longer stops it.
  - A ``vault_failover_command`` that has failed no longer blocks the failback. The summary names a lost host that has returned during the run.
