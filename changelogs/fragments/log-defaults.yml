---
breaking_changes:
  - >-
    fluent_bit - the redaction rules ``vault_token``, ``aws_key``, ``authorization``, ``jwt``, ``url_password`` and ``private_key`` apply by
    default, on hosts and in pods, and ``fluent_bit_redact`` adds to them. They need more CPU time (see ``docs/reference/benchmarks.md``).
    To apply only your listed rules, add ``no_defaults`` to the list. Lines that are already stored keep their secrets.
    Upgrade the canary first, because an older one does not raise ``VaultAuditLogRaw`` for an entry whose token was redacted.
  - >-
    fluent_bit - a ``syslog`` or ``opentelemetry`` input beyond loopback without ``client_ca_file`` is the risk ``open_log_listener:PORT``.
    Give the senders their certificates before you set ``client_ca_file``, or their lines are refused. A copy in S3 beyond loopback is the risk
    ``unverified_s3_copy``. To keep either, add its name to ``custodes_accept_risks``. Until then, the installed pipeline keeps running.
  - >-
    fluent_bit - an ``es`` output with an API key is refused, because Fluent Bit loses the lines that the server rejects, and counts them as
    delivered. Create a user that may write to the index, set ``user``, and put the password in the secret that ``token_env`` names.
    The installed pipeline keeps running until then, and its queued lines are sent with the password. Revoke the key afterward.
    Start the period of an account after this change, because a refill would repeat the earlier lines.
bugfixes:
  - >-
    fluent_bit - with redaction, a client of Vault could make an audit entry unreadable, and remove the HMACs of the next 200 entries.
    The rule ``key_value`` now keeps Vault's HMACs in every input.
  - Canary, review_lost_window - an audit device with ``log_raw`` is also reported if the log pipeline has redacted its tokens.
  - >-
    fluent_bit - redaction keeps JavaScript stack frames, words after ``Bearer``, a port before a mail address, and the text after a mention of a PEM header.
    It now removes more forms of ``Authorization`` headers, AWS secrets, JWTs and database passwords, and the last line of a private key inside JSON or logfmt.
