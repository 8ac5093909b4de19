---
minor_changes:
  - Options for a point in time accept the forms that the collection prints, such as ``2026-11-24 05:30:00 UTC``.
  - A canary can be the path or the URL of the API, such as ``/v1/secret/data/dr/canary``.
  - review_lost_window - a source can be a ``file://`` URL. Instances such as ``vault@prod.service`` count as Vault, and entries of other units are reported.
  - vault_raft_snapshot - warn if ``dest`` becomes a file that listings skip.
bugfixes:
  - Playbooks resolve relative paths in connection options and in ``VAULT_CACERT`` against the working directory.
  - A listing names a store that does not exist or cannot be read. An empty snapshot file is called empty.
