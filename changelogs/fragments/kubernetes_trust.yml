---
minor_changes:
  - trust_store_configmap module - publishes roots to a trust-manager Bundle, or to ConfigMaps in namespaces selected by label, and reads them back.
  - trust_store role - ``trust_store_configmap`` accepts ``namespace_selector``, and no longer needs ``kubernetes.core``.
  - trust_store module - the ``trust_store_configmap`` module replaces the option ``external_bundle``.
  - ca_rotation role - rotates or recovers a root without hosts, with ``ca_rotation_configmaps`` and ``ca_rotation_hosts=none``.
  - dr_drill role - the certificates part can renew a cert-manager Certificate instead of running a command on a host.
  - cert_manager_certificate module - add the option ``force``.
  - Add the RBAC manifests ``manifests/rbac/cert-manager.yml`` and ``manifests/rbac/trust-store.yml``.
