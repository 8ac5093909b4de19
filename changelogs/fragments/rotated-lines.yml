---
breaking_changes:
  - >-
    fluent_bit - a logrotate rule with ``copytruncate`` for a file that an input reads is the risk ``copytruncate``.
    Use ``create``, and make the program reopen its log file.
    A rule that compresses such a file immediately with bzip2, lz4, xz, zip or zstd is the risk ``unreadable_rotation``. Add ``delaycompress``.
    To keep either rule, add its name to ``custodes_accept_risks``. Until then, the installed pipeline keeps running.
bugfixes:
  - >-
    fluent_bit - the ``journal`` input ships the units with ``LogNamespace=``, also the lines that their journals already have.
  - >-
    fluent_bit - after a rotation while Fluent Bit was down, the unread lines are shipped even if no path matches the rotated name.
    A copied or gzipped file continues at its position.
  - >-
    prove_log_pipeline - the account has an open point with the time of each rotation, truncation, full queue disk,
    discarded syslog message, rate limit of journald and removal of unread journal entries that may have lost lines.
    Run ``deploy_log_pipeline`` first, because the host records the rotations from then on.
