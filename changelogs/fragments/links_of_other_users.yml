---
security_fixes:
  - trust_store - refuse a link that another user could have created or renamed in the path of a bundle, keystore or password file.
    Such a link let root overwrite any file, change its owner, or show it in the diff. keytool now reads only private copies.
  - trust_store - the diff omits private keys and other foreign text in an existing PEM file.
  - ca_rotation, fluent_bit, monitoring_rules, vault_snapshot - create directories with the new module ``safe_directory``, which refuses
    links of other users. Missing parent directories get mode 0755 and no longer belong to the service's user.
  - vault_snapshot - give ``/var/lib/custodes`` back to root if the role created that directory for the agent's user.
  - monitoring_rules, vault_server - read existing files with the new module ``safe_file_info``, which refuses links of other users.
  - monitoring_rules - show no diff for a scrape file that the role did not write, or if another user can replace one of the files.
  - vault_server - keep an unpacked archive, and the copy of a program from the host, private until the program is verified.
