---
security_fixes:
  - >-
    vault_recovery, vault_quorum, dr_drill - keep the commands that start and stop Vault, and the scan command, out of the output of ``-vvv``.
    A failure still shows the exit status and the output of the command.
  - >-
    All modules - hide passwords after short options such as ``-p``, basic authentication credentials in Base64, URL passwords that contain ``/``,
    and credential headers of vendors. Roles refuse such a header for a file that every user can read.
  - >-
    All modules - escape control characters in the whole result, so that a message of a role cannot control the terminal.
