---
security_fixes:
  - rotate_root_ca, recover_ca and ca_issuer - the new root keeps the limits of the old root, such as name constraints and the path length, or the run stops.
    Check the roots that earlier versions created.
minor_changes:
  - ca_issuer - the option ``old_root`` gives a new root the limits of a lost root.
bugfixes:
  - ca_issuer - a root is not retired while an intermediate below it can issue in any mount.
    Without ``read`` on ``sys/mounts``, it warns that it cannot search the other mounts.
  - rotate_root_ca - ``--check`` finds an intermediate in place of the old root, a wrong lifetime, missing permissions, roles and task files,
    unreachable hosts and endpoints, a missing ``openssl``, a probe name that its role does not allow, and a retirement that would be refused.
