---
bugfixes:
  - An empty ``vault_rpo``, ``vault_store``, ``vault_key_shares``, ``vault_protect_test_on_nodes`` or ``vault_assess_*`` variable gets its default.
    ``protect_vault`` no longer schedules only nightly snapshots for an empty string in ``vault_rpo``.
  - protect_vault - stop before the first change if a mount is below ``custodes/`` or ``auth/custodes/``, or if a namespace has the name ``custodes``.
  - The recoveries and the failover wait for a rate limit quota. They no longer use it up while nodes join, or report a rate-limited node as down.
  - If ``--limit`` has commas and lacks ``localhost``, the error suggests a limit that Ansible accepts.
