---
security_fixes:
  - vault_recovery and vault_quorum roles - keep the credentials in the address of a node or of the transit cluster out of the journal and the records.
  - vault_server role - keep the URL of an archive out of syslog and the output of ``-vvv``.
  - host_detection role - mask passwords on continued lines, in the address of a proxy, and after ``--oauth2-bearer`` and ``aws configure set``.
  - Messages and drill records hide the secrets in the tables that ``vault`` and ``bao`` print.
  - Recognize Base64 secrets that begin with a slash, tokens with ``-`` or ``_`` in the path of a URL, and invalid names in ``*_credential`` options.
  - hidden_command - hide the secrets in the output if a command exits with status 255 over SSH without a terminal.
