---
argument_specs:
  main:
    short_description: Manage the root certificates that a host trusts
    description:
      - Adds root certificates to the system trust store, Java keystores, application CA bundles, services, container runtimes and a ConfigMap.
        Removes a root only if an endpoint scan shows that no server needs it.
      - Rolls back all changes on a host if any change fails. See docs/guides/pki.md for examples.
    options:
      trust_store_roots:
        description: Root certificates. A root that is removed from this list stays trusted. To remove it from the host,
          set its state to V(absent).
        type: list
        elements: dict
        default: []
        options:
          name:
            description: Name of the file and of the keystore alias. Each root needs its own name.
            type: str
            required: true
          content:
            description: The certificate in PEM format, without a private key. Required even if the state is V(absent).
            type: str
            required: true
          state:
            description: Whether the host trusts the root.
            type: str
            choices: [present, absent]
            default: present
      trust_store_system:
        description: Whether to manage the roots in the system trust store.
        type: bool
        default: true
      trust_store_java_keystores:
        description: Java keystores to manage. Each entry takes C(path) and C(password_file). The password file must be on the host.
        type: list
        elements: dict
        default: []
      trust_store_keytool:
        description: Path to Java's C(keytool).
        type: str
        default: keytool
      trust_store_bundles:
        description: >-
          PEM files that contain exactly the listed roots. Each entry takes C(path), C(system), C(owner), C(group)
          and C(mode).
        type: list
        elements: dict
        default: []
      trust_store_environment_services:
        description: >-
          systemd services that get C(REQUESTS_CA_BUNDLE) and C(NODE_EXTRA_CA_CERTS) through a drop-in. The role restarts a
          running service when its roots change.
        type: list
        elements: str
        default: []
      trust_store_registries:
        description: >-
          Container registries. Each entry takes C(name), C(runtime) (V(docker) or V(containerd)) and optionally C(directory),
          the path of C(certs.d).
        type: list
        elements: dict
        default: []
      trust_store_configmap:
        description: >-
          ConfigMaps that store the roots. The keys are C(name), C(key) (defaults to V(ca.crt)), and either C(namespace) (defaults to V(default))
          or the labels in C(namespace_selector). With labels, the role writes a trust-manager Bundle if the cluster has that resource, unless
          C(trust_manager) is V(false). C(wait_timeout) limits the wait for trust-manager, in seconds. The controller needs the Python package C(kubernetes).
        type: dict
        default: {}
      trust_store_kubernetes:
        description: >-
          Kubernetes connection options, as accepted by M(custodes.security_dr.cert_manager_certificate). If empty, the role uses the environment and the
          default kubeconfig.
        type: dict
        default: {}
      trust_store_reload_services:
        description: systemd units to reload after a change, or to restart if they cannot be reloaded. If a run is
          interrupted before the reload, the next run reloads them.
        type: list
        elements: str
        default: []
      trust_store_endpoint_scan:
        description: >-
          Endpoint scan results. Pass the C(certificates) value that C(tls_endpoint_info) returns when it verifies
          all endpoints against a bundle of all roots. Required to remove a trusted root.
        type: list
        elements: dict
        default: []
      trust_store_endpoint_scan_max_age:
        description: Maximum age of the endpoint scan, in seconds. Also accepts a duration, such as V(15m).
        type: raw
        default: 3600
