---
minor_changes:
  - >-
    PKI: a rotation or recovery records what works, and compares after each step. One host of each kind goes first. At the first difference, the
    run puts back that host's certificates, keys and CA files, reloads their services, and stops.
  - >-
    PKI: a new root keeps the subject of the old root, and its common name gains ``ca_rotation_new``. ``ca_rotation_common_name`` still replaces
    that name.
breaking_changes:
  - >-
    PKI: a rotation or recovery with ``ca_rotation_endpoints`` checks the same users of the old root as any other run, and no longer only the
    listed servers. It stops at open users, an unknown lost root, an unknown successor of an intermediate, and certificates that the retirement makes
    invalid. Name the users that you do not move in ``ca_rotation_leave_out`` or ``ca_rotation_retire_without``, and a lost root that the run cannot
    find in ``ca_rotation_old_file``.
  - >-
    PKI: a rotation stops if the new root would lose the old issuer's own URLs or settings. Set them in ``ca_rotation_activate_tasks``, or accept
    ``lost_issuer_settings``. A retirement, also by ``ca_issuer``, stops if it cannot see all intermediates. Extend the token, or accept
    ``unseen_intermediates``.
  - >-
    PKI: a rotation or recovery fails at its end if certificates or files of the old root remain, if a server that verifies clients is
    unreachable or refuses every test certificate, or if ``recover_ca`` gets ``ca_rotation_retire``. Finish that work, or list it in
    ``ca_rotation_leave_out``.
  - >-
    PKI: ``trust_store`` fails if the system's bundle has a damaged certificate, or if a hook of ``update-ca-certificates`` fails. Repair that
    file or hook.
  - >-
    PKI: a rotation or recovery stops for a service that connects to a server of the CA, and that is older than its roots. Add the printed
    ``ca_rotation_restart``, restart the service yourself, or list it in ``ca_rotation_leave_out``.
  - >-
    PKI: a rotation or recovery stops if its token cannot read the roles of the auth method ``cert``. Extend the token, or accept
    ``unseen_logins``.
  - >-
    PKI: a renewal is undone if a certificate loses a name or its use for clients, or a listener loses TLS 1.2. To allow that, list its file and
    its port in ``ca_rotation_leave_out``.
  - >-
    PKI: a rotation or recovery stops for a file that pins a key of the CA. Remove the pin, or list the file in ``ca_rotation_leave_out``.
  - >-
    PKI: the default of ``ca_rotation_directories`` also has ``/usr/local/bin``, ``/usr/local/sbin`` and ``/var/spool/cron``, so a plan can list
    further users. Handle them as it says, or set the variable to the earlier list.
  - >-
    PKI: a run fails at its end if an entry of ``ca_rotation_files`` or ``ca_rotation_restart`` matches nothing. Correct or remove the entry.
removed_features:
  - >-
    PKI: the options ``census`` and ``census_max_age`` of the module ``trust_store`` are removed. Use ``endpoint_scan`` and ``endpoint_scan_max_age``.
    Instead of the option ``elsewhere``, use the role's ``trust_store_configmap``.
  - >-
    PKI: in ``tls_endpoint_info``, the keys ``good``, ``looked_at``, ``verifies`` and ``why`` of a certificate are removed. Use ``valid``,
    ``checked_at``, ``chain_valid`` and ``reason``.
bugfixes:
  - >-
    PKI: a certificate that a listed endpoint serves no longer counts as an open user.
  - >-
    PKI: the roles of the auth method ``cert`` follow a rotation. They refused every renewed certificate.
  - >-
    PKI: a rotation no longer reloads the node exporter for the files of Prometheus. It starts a unit again that a reload has ended.
  - >-
    PKI: the collection's own services and CA files are no longer open users of a root.
  - >-
    PKI: the search names a damaged Java keystore, which could exhaust the host's memory.
  - >-
    PKI: a rotation checks the servers with STARTTLS, such as PostgreSQL. It retired a root although they still served a certificate of it.
  - >-
    PKI: the search reads the roots of clients in home directories, such as ``~/.postgresql/root.crt``.
