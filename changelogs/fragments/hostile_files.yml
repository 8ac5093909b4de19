---
security_fixes:
  - >-
    Modules and the agent reach the directory of each file that they write, lock or remove by descriptor. They refuse a path with a symbolic link that
    another user controls, and a directory that another user prepared in a place such as ``/tmp``. Links that belong to root in a directory of root,
    such as ``/var/run``, are still followed.
  - >-
    Lock files, state files, log markers and managed configuration files are refused if another user could have planted them as a symbolic link, a
    hard link or a FIFO.
  - >-
    drill_fault - refuse a stored rollback command if another user can write to or replace its file or its directory.
  - >-
    vault_escrow_snapshot - refuse a ``work_directory`` in which another user can replace the ephemeral node's files.
  - >-
    vault_server_config, fluent_bit_config - the diff omits the previous content of a file that belongs to another user. It also omits a Vault
    configuration that the ``vault_server`` role did not write.
  - >-
    trust_store - refuse a link that another user could have created or renamed in the path of a bundle, keystore or password file. Such a link let
    root overwrite any file, change its owner, or show it in the diff. keytool now reads only private copies.
  - >-
    trust_store - the diff omits private keys and other foreign text in an existing PEM file.
  - >-
    ca_rotation, fluent_bit, monitoring_rules, vault_snapshot - create directories with the new module ``safe_directory``, which refuses links of
    other users. Missing parent directories get mode 0755 and no longer belong to the service's user.
  - >-
    vault_snapshot - give ``/var/lib/custodes`` back to root if the role created that directory for the agent's user.
  - >-
    monitoring_rules, vault_server - read existing files with the new module ``safe_file_info``, which refuses links of other users.
  - >-
    monitoring_rules - show no diff for a scrape file that the role did not write, or if another user can replace one of the files.
  - >-
    vault_server - keep an unpacked archive, and the copy of a program from the host, private until the program is verified.
  - >-
    monitoring_rules - write and remove files with the new module ``safe_file``. The owner of a Prometheus or Grafana directory could create a link
    after the role's check, and root then wrote to another directory.
  - >-
    Modules no longer follow root's link in a directory that another group can write to, because a member of that group can rename the link.
  - >-
    drill_report, log_marker_info, prometheus_reload, tls_endpoint_info, vault_recovery_preflight - refuse a FIFO or a device in place of a report,
    log file, rule file, trust bundle or key file. A FIFO blocked the task.
  - >-
    prometheus_reload - refuse a link that another user controls in the path of a rule file.
