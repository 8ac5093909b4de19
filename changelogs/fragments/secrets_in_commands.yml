---
security_fixes:
  - All modules - hide Vault tokens under any name, key shares in commands, passwords that contain ``&`` or ``;``, and private keys in diffs.
  - dr_drill - refuse a rehearsal command that contains a Vault token, a key share or a webhook URL with a token.
bugfixes:
  - All modules - show the path in ``cert_auth_private_key`` in messages. The ``vault_snapshot`` role accepts this option for a CronJob.
  - dr_drill - accept ``--private-key ~/FILE`` in the rehearsal command, and keep the cause of a failed certificate renewal readable.
