---
minor_changes:
  - recover_vault_secrets - with key shares, ``vault_secrets_to`` decrypts KV secrets itself. That needs no server program, no root and no Linux.
  - recover_vault_secrets - deleted transit keys, PKI issuers with their revocations, SSH CAs and secrets mounts come back to the running cluster.
    The playbook asks about each key, and replaces none.
bugfixes:
  - prove_vault - the proof fails if the controller cannot read the store, also if a node runs the sandbox. The new check is ``controller``.
