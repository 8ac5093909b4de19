---
security_fixes:
  - vault_snapshot role - Python no longer imports modules from ``/tmp`` or from the working directory when the role runs it as root.
  - vault_snapshot role - only root can read the requirements file on the host, and diffs do not show it.
  - vault_snapshot and host_detection roles - a link or a missing directory in ``/var/lib/prometheus`` no longer prevents the service from starting.
  - vault_server role - with ``vault_server_binary_on_host``, the role copies only the content of the program, and never its setuid bit.
  - vault_server role - the role refuses archive URLs other than HTTP and HTTPS, and check mode does not show the query string of the URL.
  - vault_server_config - the module refuses to write a private key to a certificate file that every user can read.
  - ca_rotation role - the role refuses a root file that contains a private key before any task shows the file.
  - ca_rotation role - the role refuses a ``ca_rotation_directory`` that another user can replace, unless it is directly in the current directory.
