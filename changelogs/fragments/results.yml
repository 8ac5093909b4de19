---
major_changes:
  - >-
    All jobs: exit code 0 means that nothing is open, and no job prints a warning. A harm before a change is a risk, which stops the run unless you accept it.
    An unfinished part is an open point, which fails the run at its end. Everything else is a note below the verdict. See ``docs/reference/results.md``.
  - "All jobs: every confirmation takes the answer ``yes``, and every job asks for key shares in the same way. The variables that confirm keep their values."
breaking_changes:
  - >-
    All jobs: without a terminal, every playbook but the assessments stops at a misspelled or ignored variable, at a value of ``-e`` that Ansible has cut, and at an
    inventory that Ansible misreads. Correct the input. If the variable is your own, add the printed name to ``custodes_accept_risks``.
  - "All jobs: ``--check`` fails if the real run would stop at a risk. Remove the risk, or give ``--check`` the same ``custodes_accept_risks``."
  - >-
    Modules: a result has ``remarks`` in place of Ansible's ``warnings``, and an open point fails the task. To go on anyway, set
    ``failed_when: result is failed and result.error_type != 'OpenPoints'``.
  - >-
    Vault: ``BAO_`` and ``VAULT_`` variables are no longer mixed, unless both addresses are equal. If your shell has ``BAO_ADDR`` with ``VAULT_TOKEN``
    or ``VAULT_CACERT``, or the reverse, give all of them the same prefix.
security_fixes:
  - "Vault: with ``VAULT_ADDR``, ``VAULT_TOKEN`` and ``BAO_TOKEN`` set, OpenBao's token was sent to Vault. A server now gets only the token of its own family."
bugfixes:
  - "All jobs: a host with a name such as ``Web Server 1`` or ``web:prod`` is no longer read as a pattern, which skipped it or selected other hosts."
  - "All jobs: printed commands work with a quote in a name, and files whose names are not UTF-8 can be restored and changed."
