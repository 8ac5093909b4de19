---
breaking_changes:
  - >-
    Recovery: pods have the risk ``unseen_source`` if the run has no kit, or cannot ask the kit's Kubernetes context.
    Without a terminal, make sure that the source cluster is down, and add ``unseen_source`` to ``custodes_accept_risks``.
  - >-
    Second site: a failover that must block a host has the risk ``open_fence`` if it finds a sign of NAT, or on OpenBao cannot exclude NAT.
    Run ``protect_vault``, so that the standby records the address from which the active site connects.
    Without a terminal, switch the lost hosts off, and add ``open_fence`` to ``custodes_accept_risks``.
security_fixes:
  - >-
    Server: ``systemd-creds`` encrypts the new copies in ``/var/backups/custodes-replaced``, if the host has it.
    Read one with ``systemd-creds decrypt FILE.cred``. Delete the earlier copies yourself.
  - >-
    Recovery: on a new host, ``systemd-creds`` encrypts the copy of a secret file from ``/run``, ``/dev/shm`` or ``/tmp``. Before systemd 250,
    the plain copy is an open point. On a host of an earlier recovery, delete ``/etc/credstore/boot-*`` when another service provides these files.
  - Recovery - an encrypted systemd credential that a new host gets as a plain file is an open point.
  - Recovery - ``rebuild_vault`` removes the decrypted files of a killed run.
bugfixes:
  - Recovery - a source cluster with ready pods is now a risk also if the new pods already exist.
  - Second site - a returned host that reaches the active site through the fence is an open point.
  - Single secrets - a KV version 2 secret that was deleted and created again before the newest backup is an open point. It counted as ``same``.
  - Single secrets - an error, Ctrl-C or SIGTERM during the restore of a secret's versions no longer leaves an old value current.
  - Single secrets - the restore refuses a KV version 1 secret that a client has written since the comparison. It replaced that write.
  - Single secrets - the confirmation names the live objects that the restore replaces without check-and-set.
