---
minor_changes:
  - >-
    ``vault_store``, ``vault_key_shares``, ``VAULT_ADDR`` and ``VAULT_CACERT`` are the defaults of every playbook that needs such a value.
    The other names keep working, and win.
  - >-
    recover_vault - without a kit, an inventory and ``vault_store`` are enough. The playbook finds the canary of ``protect_vault`` and the mount of the
    login in the manifest. It asks for a token if the nodes cannot generate one from key shares.
