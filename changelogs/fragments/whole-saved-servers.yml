---
minor_changes:
  - protect_vault - save, ask for or report each path that a server uses, and save the CAs that were added to the system's
    trust store. ``servers.json`` has version 2.
  - recover_vault - the plan and the summary list what is left to do on rebuilt hosts, such as log rotation and a load balancer.
  - assess_vault - report stopped or disabled snapshot timers as ``timer_disabled``. The playbook now also connects to the
    inventory's nodes if the store is known.
security_fixes:
  - protect_vault - withhold scripts and keys in the plugin directory, and name those that an earlier run has uploaded.
    Change the secrets in them, and delete the named objects.
  - vault_snapshot - extend the object lock of the saved programs daily. It ended after ``object_lock_days``.
bugfixes:
  - recover_vault - a rebuilt server starts after a reboot if it uses paths in ``/run``.
  - recover_vault - ask for encrypted and imported systemd credentials, and let fapolicyd trust the installed programs.
  - recover_vault - stop before the restore if a node lacks an official Vault plugin. The risk is ``plugins``.
  - protect_vault - replace a saved program that is in an archive storage class.
  - prove_vault - also copy the folders of official plugins from a pod.
