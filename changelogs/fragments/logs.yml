---
minor_changes:
  - >-
    Logs: the alert ``LogPipelineFileUnread`` fires for a file that Fluent Bit does not read, and the metric ``log_pipeline_unread_files`` counts such
    files. Run ``deploy_log_pipeline`` and ``deploy_monitoring`` to get it.
breaking_changes:
  - >-
    Logs: the redaction rules ``vault_token``, ``aws_key``, ``authorization``, ``jwt``, ``url_password`` and ``private_key`` apply by default, on
    hosts and in pods, and ``fluent_bit_redact`` adds to them. They need more CPU time (see ``docs/reference/benchmarks.md``). To apply only your
    listed rules, add ``no_defaults`` to the list. Lines that are already stored keep their secrets. Upgrade the canary first, because an older one
    does not raise ``VaultAuditLogRaw`` for an entry whose token was redacted.
  - >-
    Logs: a ``syslog`` or ``opentelemetry`` input beyond loopback without ``client_ca_file`` is the risk ``open_log_listener:PORT``. Give the senders
    their certificates before you set ``client_ca_file``, or their lines are refused. A copy in S3 beyond loopback is the risk ``unverified_s3_copy``.
    To keep either, add its name to ``custodes_accept_risks``. Until then, the installed pipeline keeps running.
  - >-
    Logs: an ``es`` output with an API key is refused, because Fluent Bit loses the lines that the server rejects, and counts them as delivered.
    Create a user that may write to the index, set ``user``, and put the password in the secret that ``token_env`` names. The installed pipeline keeps
    running until then, and its queued lines are sent with the password. Revoke the key afterward. Start the period of an account after this change,
    because a refill would repeat the earlier lines.
  - >-
    Logs: the role ``fluent_bit`` refuses a ``fluent_bit_repository`` with a token in its path, which it has shown and has written to a file that
    every user can read. A UUID or a hash there counts as a token too. Add such a repository yourself, set the variable to an empty string, and
    replace a token that you have used.
  - >-
    Logs: ``deploy_log_pipeline`` and the role ``fluent_bit`` stop before they change a host that ships logs with its own Fluent Bit, also if a script
    starts it. To replace that pipeline without a terminal, add ``replace_fluent_bit`` to ``custodes_accept_risks``.
  - >-
    Logs: a run that writes a new configuration stops at options that lose, repeat or misattribute lines, or that have no effect. Correct the option,
    or add the name from the message to ``custodes_accept_risks``: ``duplicate_lines``, ``forged_origin``, ``misread_pattern`` or
    ``ignored_log_option``.
  - >-
    Logs: ``deploy_log_pipeline`` and ``prove_log_pipeline`` fail if a backend cannot be searched. Give it search options in ``log_pipeline_search``,
    or set it to ``false`` there. A failed proof now fails the whole run, and not only its host.
  - >-
    Logs: an account or a collection fails if lines of the period still wait, cannot be checked, or may have been rotated out of the local copy. Run
    it again when the queues are empty, with a shorter period, or with ``log_pipeline_retention``.
  - >-
    Logs: ``deploy_log_pipeline`` fails if the template of ``fluent_bit_indices`` does not apply to the existing index. Choose a new index name, or
    remove the entry. With ``--check``, it also fails if a host cannot reach a backend. Repair that connection.
  - >-
    Logs: in Kubernetes, a run without a terminal fails if it only wrote the files. Set ``fluent_bit_manifest_apply`` to ``true``, or to ``false`` if
    you apply the files yourself.
  - >-
    Logs: a pipeline that was installed with ``/var/log/fluent-bit-buffer`` and queues of 5 GB gets the defaults of a new one, which are
    ``/var/lib/fluent-bit/local`` and 3 GB. To keep the old values, set ``fluent_bit_local_directory`` and ``fluent_bit_queue_max_bytes``. The files
    in the old directory stay, but ``prove_log_pipeline`` no longer reads them. A host that stores more than a new limit allows stops with the risk
    ``stored_lines_deleted``. The run cannot see the backlog of pods, so it stops with that risk whenever one of their limits falls. When both
    backends have caught up, add that name to ``custodes_accept_risks``.
  - >-
    Logs: without ``fluent_bit_inputs``, a pipeline that reads only the journal now also reads the alerts of host detection, and on a Vault node the
    audit log. To ship only the journal, set ``fluent_bit_inputs`` to ``[{type: journal}]``.
removed_features:
  - >-
    Logs: ``fluent_bit_local_keep`` is removed. Delete it from the inventory, and size the local copy with ``fluent_bit_local_max_bytes``. Pods, and
    hosts without a dead-letter queue, keep ten rotated files. If your pods keep more, copy the older files first.
  - >-
    Logs: the key ``bound_bytes`` of a backend is removed. Use ``queue_max_bytes``.
bugfixes:
  - >-
    Logs: with redaction, a client of Vault could make an audit entry unreadable, and remove the HMACs of the next 200 entries. The rule ``key_value``
    now keeps Vault's HMACs in every input.
  - >-
    Logs: redaction keeps JavaScript stack frames, words after ``Bearer``, a port before a mail address, and the text after a mention of a PEM header.
    It now removes more forms of ``Authorization`` headers, AWS secrets, JWTs and database passwords, and the last line of a private key inside JSON
    or logfmt.
  - >-
    Logs: ``fluent_bit_state=absent`` gives a host its earlier Fluent Bit service back, with its unit, and enabled and running as before. It no longer
    removes a unit that you wrote after the deployment.
  - >-
    Logs: ``deploy_log_pipeline``, ``prove_log_pipeline`` and the drill passed although Fluent Bit could not read a file of an input, such as Vault's
    audit log. They now fail, and name the file.
