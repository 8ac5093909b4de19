---
removed_features:
  - The variables ``vault_protect_key_shares``, ``vault_escrow_key_shares`` and ``vault_recovery_key_shares`` are removed. Rename each to ``vault_key_shares``.
  - The variable ``vault_secrets_store`` is removed. Rename it to ``vault_store``, which also replaces the stores of a recovery kit.
    Outside a kit, ``vault_recovery_store`` overrides ``vault_store``. If you set that variable, pass the other store as ``-e vault_recovery_store=STORE``.
  - >-
    The variables of release 0.1.0 are removed, such as ``dr_drill_settle``, ``fluent_bit_bound_bytes`` and ``trust_store_census``.
    A playbook or a role stops at each of them, and names its successor. Rename the variable.
  - >-
    The playbooks with hyphens, such as ``playbooks/dr-drill.yml``, are removed, except ``recover-vault.yml``. Write underscores in their paths.
    The playbooks in a recovery kit keep their names.
  - >-
    All modules, filters and lookups that were marked ``(Internal)`` are removed. Use the roles and the playbooks that called them.
    The filters ``controller_path``, ``file_text`` and ``monitoring_rules`` stay.
