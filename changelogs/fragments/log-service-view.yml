---
bugfixes:
  - protect_vault - the service ``custodes-raft-log`` no longer mounts over ``/etc/shadow``, which SELinux denies. It sees only the needed parts of ``/etc``.
    If a drop-in or a link leads it to another file there, add ``BindReadOnlyPaths=`` for that file. In a drop-in, ``InaccessiblePaths=`` for
    a path that is now absent needs the prefix ``-``.
