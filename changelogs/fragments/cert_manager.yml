---
minor_changes:
  - cert_manager_certificate module - renews the cert-manager Certificates that do not verify with a root.
  - ca_rotation - add ``ca_rotation_kubernetes``. The role needs the Python package ``kubernetes`` instead of the ``kubernetes.core`` collection.
bugfixes:
  - ca_rotation - renew a cert-manager Certificate without deleting its Secret, and only if its issuer is ready.
  - ca_rotation - verify the content of each cert-manager Certificate with the new root, after the renewal and before the old root is removed.
