---
# [{name: example-2026, content: "{{ lookup('ansible.builtin.file', 'example-2026.pem') }}", state: present}, …]
# List both roots during a rotation. If you only delete a root from this list, the host still trusts it. To remove a root from the
# host, set its state to absent.
trust_store_roots: []

# Destinations: the system trust store, Java keystores, application CA bundles, services, container registries, a ConfigMap in Kubernetes.
trust_store_system: true
# [{path: /etc/app/truststore.p12, password_file: /etc/app/truststore.password}, …]
trust_store_java_keystores: []
trust_store_keytool: keytool
# [{path: /etc/app/ca.pem, system: false, owner: root, group: app, mode: "0640"}, …]
trust_store_bundles: []
# systemd services that get REQUESTS_CA_BUNDLE and NODE_EXTRA_CA_CERTS. The role restarts them after a change.
trust_store_environment_services: []
# [{name: "registry.example.com:5000", runtime: docker}, {name: registry.example.com, runtime: containerd}, …]
trust_store_registries: []
# {name: internal-ca, namespace: default, key: ca.crt}
# For several namespaces: {name: internal-ca, namespace_selector: {example.com/trust: internal}}
trust_store_configmap: {}
# Options for the connection from the controller to Kubernetes, such as kubeconfig and context.
trust_store_kubernetes: {}

# systemd units to reload after a change, or to restart if they cannot be reloaded.
trust_store_reload_services: []

# The 'certificates' value that tls_endpoint_info returns for all endpoints. It proves that no server still needs a root
# that you want to remove.
trust_store_endpoint_scan: []
# Maximum age of the endpoint scan, in seconds.
trust_store_endpoint_scan_max_age: 3600
