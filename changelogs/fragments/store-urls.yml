---
minor_changes:
  - A snapshot store can be a URL (``s3://``, ``gs://``, ``az://``) or a path in every module, role, playbook and agent command. A single store needs no list.
  - vault_recovery role - ``vault_recovery_snapshot`` accepts the URL of a snapshot.
