---
breaking_changes:
  - >-
    Logs: ``deploy_log_pipeline`` and the role ``fluent_bit`` stop before they change a host that ships logs with its own Fluent Bit.
    To replace that pipeline without a terminal, add ``replace_fluent_bit`` to ``custodes_accept_risks``.
  - >-
    Logs: a run that writes a new configuration stops at options that lose, repeat or misattribute lines, or that have no effect.
    Correct the option, or add the name from the message to ``custodes_accept_risks``: ``es_api_key``, ``duplicate_lines``,
    ``forged_origin``, ``misread_pattern`` or ``ignored_log_option``.
  - >-
    Logs: ``deploy_log_pipeline`` and ``prove_log_pipeline`` fail if a backend cannot be searched. Give it search options in
    ``log_pipeline_search``, or set it to ``false`` there. A failed proof now fails the whole run, and not only its host.
  - >-
    Logs: an account or a collection fails if lines of the period still wait, cannot be checked, or may have been rotated out of the
    local copy. Run it again when the queues are empty, with a shorter period, or with ``log_pipeline_retention``.
  - >-
    Logs: ``deploy_log_pipeline`` fails if the template of ``fluent_bit_indices`` does not apply to the existing index. Choose a new
    index name, or remove the entry. With ``--check``, it also fails if a host cannot reach a backend. Repair that connection.
  - >-
    Logs: in Kubernetes, a run without a terminal fails if it only wrote the files. Set ``fluent_bit_manifest_apply`` to ``true``, or
    to ``false`` if you apply the files yourself.
bugfixes:
  - >-
    Logs: ``fluent_bit_state=absent`` gives a host its earlier Fluent Bit service back, with its unit, and enabled and running as before.
    It no longer removes a unit that you wrote after the deployment.
  - >-
    Logs: the role ``fluent_bit`` recognizes your own pipeline also if a script starts it.
