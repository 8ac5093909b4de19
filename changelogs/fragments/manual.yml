---
minor_changes:
  - The manual has one guide for PKI (``docs/guides/pki.md``) and one for drills (``docs/guides/drills.md``).
    The known risks are in ``docs/reference/threat-model.md``. The runbooks keep their addresses.
  - The manual has one guide each for backups (``docs/guides/backups.md``), servers (``docs/guides/servers.md``) and Kubernetes
    (``docs/guides/kubernetes.md``), and one support table (``docs/reference/compatibility.md``). The rollout is an example in ``docs/examples/rollout``.
  - The inventory variable ``custodes_docs_url`` sets the address of the documentation in alerts, the dashboard and systemd units.
    ``monitoring_rules_runbook_url`` still takes precedence for alerts and the dashboard.
