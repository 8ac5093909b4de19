---
security_fixes:
  - >-
    All modules - keep URL credentials, paths and queries, commands, free text, free dictionaries and unknown options out of syslog and out of the
    invocation that ``-vvv`` shows. Messages, warnings and diffs hide the recognized secrets in these options.
  - >-
    vault_snapshot, fluent_bit, monitoring_rules, dr_drill, agent_service, vault_server_config - refuse an inline secret if a ConfigMap, a systemd
    unit or another file that every user can read would contain it.
  - >-
    dr_drill, vault_server - follow no redirect when a webhook request or a download has credentials.
  - >-
    dr_drill - keep the certificate renewal command out of syslog, and the rollback command out of the description of its timer.
  - >-
    All modules - hide Vault tokens under any name, key shares in commands, passwords that contain ``&`` or ``;``, and private keys in diffs.
  - >-
    dr_drill - refuse a rehearsal command that contains a Vault token, a key share or a webhook URL with a token.
bugfixes:
  - >-
    All modules - show the path in ``cert_auth_private_key`` in messages. The ``vault_snapshot`` role accepts this option for a CronJob.
  - >-
    dr_drill - accept ``--private-key ~/FILE`` in the rehearsal command, and keep the cause of a failed certificate renewal readable.
