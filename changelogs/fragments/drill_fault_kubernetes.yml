---
bugfixes:
  - >-
    drill_fault - a Kubernetes fault is confirmed only when no pod of the workload's selector is left, and has ended only when every replica is a ready
    pod. An unavailable API server no longer counts as an active fault. Requests have a timeout, and the rollback uses the context of the injection.
  - >-
    drill_fault - the rollback timer of every fault type retries until the rollback succeeds, and stops a command that hangs.
    It used to give up after 50 seconds.
  - drill_fault - a rollback checks the health of the injected service, even if the options have changed since.
  - drill_fault - the module refuses a StatefulSet that deletes its volumes when it is scaled down.
  - drill_fault, safe_file and drill signatures - error messages keep the end of a program's long output, where the reason often is.
minor_changes:
  - >-
    drill_fault - a Kubernetes fault needs ``list`` on pods, and no longer needs ``watch`` or ``kubectl`` 1.23. ``manifests/rbac/drill-fault.yml`` has the
    permissions, and check mode verifies them.
