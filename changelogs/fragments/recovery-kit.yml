---
minor_changes:
  - The module ``vault_recovery_kit`` writes a complete recovery kit. In that directory, ``ansible-playbook recover-vault.yml`` recovers the cluster from any machine with the Python packages.
    ``custodes snapshot --recovery-kit`` and its kits keep working.
  - With ``vault_ask_token``, which a kit sets, the playbooks for single secrets, the lost window and the quorum ask for a token before they write to Vault.
  - "``ansible-playbook recover-vault.yml`` works in the root of a clone."
  - The kit contains the runbooks, the guides and the reference, so the links in its runbooks work without a network.
