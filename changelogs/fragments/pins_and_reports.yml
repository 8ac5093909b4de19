---
minor_changes:
  - >-
    vault_snapshot role - add ``vault_snapshot_secret_id_ttl``. The role replaces a secret ID that Vault does not know, or that has passed half of its
    lifetime.
  - verify_drill_records playbook - report the checks that were not possible without a known hash or a key.
security_fixes:
  - >-
    vault_snapshot role - install only Python packages that are pinned with hashes. ``vault_snapshot_requirements`` is now the path of a requirements file.
  - drill_signature, drill_report - never treat a record as signed only because it has a ``signature`` field.
  - Reports - escape every field in Markdown reports, and control characters in summaries, warnings and error messages.
bugfixes:
  - vault_snapshot_access - reject a ``secret_id_ttl`` that Vault would shorten, and report no change for an unchanged ``/32`` network.
