---
minor_changes:
  - >-
    brief callback - Ansible's warning about the Python that it has discovered on a host goes only to the log.
    The README no longer sets ``ANSIBLE_PYTHON_INTERPRETER``, which overrode ``interpreter_python`` in your ``ansible.cfg``.
  - >-
    docs - The runbook ``vault-lost.md`` begins with its commands. The rollback of a running cluster is now in ``vault-rollback.md``, and the
    recovery without a kit in ``vault-without-a-kit.md``.
  - docs - ``docs/reference/porting-to-2.md`` says what to do for each job when you upgrade from a release 1.x.
  - docs - The pages ``single-secrets.md`` and ``lost-window.md`` have moved from ``docs/reference`` to ``docs/guides``.
