---
minor_changes:
  - install_vault_certificates - new playbook that replaces the certificates of running nodes without a restart. It installs your files,
    or lets the cluster's own PKI sign. The agents and the recovery kit follow the change.
