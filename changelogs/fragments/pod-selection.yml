---
minor_changes:
  - playbooks - ``vault_kubernetes=NAMESPACE/STATEFULSET`` selects Vault's pods, without ``VAULT_ADDR`` or a port forward.
  - playbooks - the proof, the escrow and the restore of single secrets use the program and the seal of a pod.
  - assess_vault - for pods, report a missing ``retry_join`` and a StatefulSet that a recovery would refuse, and print commands that fit pods.
