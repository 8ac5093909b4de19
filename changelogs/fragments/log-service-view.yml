---
bugfixes:
  - protect_vault - with SELinux, the service ``custodes-raft-log`` no longer mounts over ``/etc/shadow``, which the policy denies.
    It sees only the needed parts of ``/etc`` there.
