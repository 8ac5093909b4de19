---
major_changes:
  - "Intrusions: ``diff_vault_snapshots`` with ``vault_diff_intrusion`` lists the added access and the unchanged secrets, with their commands, and fails until none is left."
breaking_changes:
  - >-
    Comparison: if key shares open the snapshots, ``vault_diff_depth=objects`` starts no server, and also lists identities and hidden fields.
    Its ``kind`` and its field names are then those of the stored entries, so select the rows of ``vault_diff_json`` by ``path`` and ``status``.
