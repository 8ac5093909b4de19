---
bugfixes:
  - >-
    Logs: the account compares every line by its time and its whole record, so duplicates hide no loss, and a refill sends lines that differ only in a field.
    It therefore reads the whole period from each backend. Lines that a backend has changed are not checked, and are an open point.
  - >-
    Logs: the account no longer reports as missing the lines with their own ``@timestamp``, a young backlog, or the rest of a short page.
    It reads long lines, many lines with one timestamp, and periods of 30 days from Loki, and waits for the refresh of an index.
  - "Logs: the account and the review of a lost window no longer use BLAKE2, which Python refuses in FIPS mode."
