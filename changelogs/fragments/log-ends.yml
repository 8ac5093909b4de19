---
bugfixes:
  - >-
    prove_log_pipeline - the account names each file with a cut line, a last line that waits for its line break, and a file
    that logrotate has compressed without ``delaycompress`` while it was in use. Each is an open point.
