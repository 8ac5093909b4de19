---
minor_changes:
  - >-
    recover_vault - one short plan, with the risks, comes before the questions about the seal, the purpose, the logins and the key shares.
    Its details are in the new field ``plan`` of the record, and on the screen with ``-v`` or ``--check``.
  - >-
    recover_vault, recover_vault_quorum, replace_vault_node, fail_over_vault, fail_back_vault - the result is a headline and a numbered list of the
    remaining work, with its commands. A recovery says as soon as Vault serves secrets again.
  - install_vault_certificates - the playbook ends with its result.
  - >-
    The playbooks of a recovery kit show their progress instead of Ansible's tasks and recap. For those, add ``-v``, or set
    ``ANSIBLE_STDOUT_CALLBACK=default``.
bugfixes:
  - protect_vault - a second run on the same controller no longer interrupts the restore test of the first run.
