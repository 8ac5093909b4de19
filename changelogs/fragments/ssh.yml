---
minor_changes:
  - assess_vault, protect_vault, recover_vault, recover_vault_quorum - if the controller cannot connect to a node's API, go through the
    SSH connection of its host.
bugfixes:
  - protect_vault - show why an SSH login failed.
  - vault_recovery_kit - keep the SSH options of ``ansible.cfg`` and of the environment, such as a ``ProxyJump``, and the
    ``ansible_aws_ssm_*`` variables that are not secret. Run ``protect_vault`` to update an existing kit.
  - recover_vault - use ``vault_recovery_resolve`` to find the address of a host that has no ``vault_api_addr``.
