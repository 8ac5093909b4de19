---
breaking_changes:
  - >-
    Lost window - ``review_lost_window`` fails while a changed password, a narrowed policy or role, a removed group member, a destroyed version or a rotated key may work again.
    It passes once the restored cluster or the later audit log shows the repair, also of a deletion. Add the reads of the guide's policy to your login, and
    the audit files of the restored nodes to your sources. With a kit, run ``protect_vault`` again, which lets its login read policies, users and roles.
    ``lost-window.json`` has format 2, with these objects in ``withdrawals``.
  - >-
    Intrusion - ``vault_diff_close`` closes only what the previous run has listed, and refuses a path that several rows have. Run the playbook once without
    it, and give such rows by the new ``name`` in ``open.txt`` and ``open.jsonl``. ``record.json`` has format 2. An older decision holds only if it spells
    out a secret or a row of "Not visible" outside of ``later/``. Close the other rows again.
bugfixes:
  - Intrusion - closing a client's tokens no longer closes the intruder's tokens of the same path, or those that appear later.
  - Intrusion - a transit key or a static role that was deleted after the period has a row, and so do KV settings that were changed after it.
  - Intrusion - a password that was changed again after the period has a row, and so does a secret ID that was destroyed and set again.
  - Intrusion - a malformed decision in ``record.json`` is refused with its cause.
  - >-
    Reports - a command of Vault's CLI is printed only if it acts on exactly its object. The command for the mount ``"team "``, with a final blank, deleted
    the mount ``team``.
