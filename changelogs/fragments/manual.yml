---
minor_changes:
  - The manual has one guide for PKI (``docs/guides/pki.md``) and one for drills (``docs/guides/drills.md``).
    The known risks are in ``docs/reference/threat-model.md``. The runbooks keep their addresses.
