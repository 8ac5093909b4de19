---
minor_changes:
  - >-
    rotate_root_ca, recover_ca - begin with a list of the files, the listeners and the issued certificates that depend on the old root, and print the
    setting that handles each. With Vault, a rotation needs only the new root's name and the renewal tasks, and can replace the intermediates.
    The new variables are ``ca_rotation_files``, ``ca_rotation_restart``,
    ``ca_rotation_replace_intermediates``, ``ca_rotation_leave_out``, ``ca_rotation_retire_without`` and
    ``ca_rotation_directories``. ``ANSIBLE_STDOUT_CALLBACK=custodes.security_dr.brief`` prints only the plan, the progress and the result.
  - >-
    host_detection - the new variable ``host_detection_endpoints`` takes the listeners that ``rotate_root_ca --check`` has found.
bugfixes:
  - >-
    rotate_root_ca, recover_ca - stop before the new root signs if a server rejects its test certificate. The CA files of the backup agent, Fluent Bit,
    the canary, the detector and the kit follow the new root. A rotation broke mutual TLS, the backups and the log shipping, and still succeeded.
