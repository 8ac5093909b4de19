---
argument_specs:
  main:
    short_description: Install and upgrade Vault or OpenBao with Raft storage, one node at a time
    description:
      - Installs, configures and starts Vault on the hosts of an inventory group. Each host needs C(vault_api_addr).
      - Validates a new configuration with Vault before it replaces the current one. Restarts running nodes one at a
        time, the leader last, and only while all other nodes serve requests.
      - Refuses to change the data directory or node ID of a node that already holds data, or to remove its seal.
    options:
      vault_server_tls_cert:
        description: File on the controller with the node's certificate. Leave it empty if another tool writes
          O(vault_server_tls_cert_file).
        type: str
        default: ""
      vault_server_tls_key:
        description: File on the controller with the certificate's private key. It may be encrypted with
          C(ansible-vault).
        type: str
        default: ""
      vault_server_ca_cert:
        description: >-
          PEM file on the controller with the CA certificates of the nodes. The default is C(vault_recovery_ca_cert), C(BAO_CACERT),
          C(VAULT_CACERT), or else the system trust store.
        type: str
      vault_server_seal_type:
        description: Seal type. Only OpenBao supports V(static).
        type: str
        choices: [shamir, awskms, gcpckms, azurekeyvault, transit, static]
        default: shamir
      vault_server_seal_options:
        description: >-
          Options of the seal stanza, without secrets. For a multi-region key, C(kms_key_id) is the ID of the replica key in C(region).
        type: dict
        default: {}
      vault_server_environment:
        description: >-
          Environment variables for Vault, such as the seal's credentials. Only root can read them. A value can have several lines. Lists
          and dictionaries are written as JSON.
        type: dict
        default: {}
      vault_server_cluster_name:
        description: Name of the cluster. If it is empty, Vault generates a name.
        type: str
        default: ""
      vault_server_product:
        description: >-
          Product to install. The default is the inventory variable C(vault_product), or else V(vault). Site B defaults to the product of site A.
        type: str
        choices: [vault, openbao]
      vault_server_group:
        description: Inventory group whose hosts are the nodes of the cluster.
        type: str
        default: vault
      vault_server_install_method:
        description: Whether to install Vault from a V(package) in the host's repositories, an V(archive), or a V(binary).
        type: str
        choices: [package, archive, binary]
        default: package
      vault_server_package:
        description: Name of the package, optionally with a version if the package manager supports that.
          The default is V(vault) or V(openbao).
        type: str
      vault_server_archive:
        description: >-
          A C(.zip) or C(.tar.gz) archive that contains C(vault) or C(bao). Specify a URL for the host to download, or a path on
          the controller.
        type: str
        default: ""
      vault_server_binary:
        description: Path to the Vault binary on the controller. To use a path on the host, set O(vault_server_binary_on_host).
        type: str
        default: ""
      vault_server_binary_on_host:
        description: Whether O(vault_server_binary) is on the host.
        type: bool
        default: false
      vault_server_checksum:
        description: Checksum of the archive or binary, prefixed with C(sha256:). Required for both.
        type: str
        default: ""
      vault_server_releases_directory:
        description: >-
          Directory on the host for the releases from an archive or a binary. Only root may have write access to it and its parents, because
          root runs the programs in it. The default is C(/usr/local/lib/vault-releases) or C(/usr/local/lib/openbao-releases).
        type: path
      vault_server_user:
        description: User and group that run the server. The default is V(vault) or V(openbao).
        type: str
      vault_server_service:
        description:
          - Name of the systemd unit. The default is C(vault_recovery_service), or else V(vault) or V(openbao).
          - If you use a different name, also set C(vault_recovery_stop_command) and C(vault_recovery_start_command).
        type: str
      vault_server_config_directory:
        description: Directory on the host for the configuration and the certificates. The default is C(/etc/vault.d) or C(/etc/openbao).
        type: path
      vault_server_data_path:
        description: >-
          Directory on the host for Raft data. The default is C(vault_recovery_data_path), if set. The role refuses to
          change this path on a node that already holds data.
        type: path
      vault_server_log_directory:
        description: Directory on the host for Vault's logs. The default is C(/var/log/vault) or C(/var/log/openbao).
        type: path
      vault_server_node_id:
        description: >-
          Raft node ID. The default is C(vault_quorum_node_id), or else C(inventory_hostname). The role refuses to change the ID of a node that already
          holds data.
        type: str
      vault_server_listen_address:
        description:
          - Address and port on which the node listens for requests. The default is port 8200 on all addresses.
          - The default includes IPv6 if C(vault_api_addr) has an IPv6 address, which must be in brackets.
        type: str
      vault_server_cluster_listen_address:
        description: Address and port on which the node listens for other nodes. The default is port 8201 on all
          addresses.
        type: str
      vault_server_http_read_timeout:
        description: The listener's C(http_read_timeout). It must allow the upload of the largest snapshot.
        type: str
        default: 15m
      vault_server_raft:
        description: Additional options for the C(storage "raft") stanza, such as C(performance_multiplier).
        type: dict
        default: {}
      vault_server_ui:
        description: Whether Vault serves its web interface.
        type: bool
        default: false
      vault_server_log_level:
        description: Vault log level.
        type: str
        choices: [trace, debug, info, warn, error]
        default: info
      vault_server_extra_config:
        description: HCL that is appended to the configuration.
        type: str
        default: ""
      vault_server_tls_cert_file:
        description: Path to the certificate on the host. The default is C(tls/server.pem) in O(vault_server_config_directory).
        type: path
      vault_server_tls_key_file:
        description: Path to the private key on the host. The default is C(tls/server.key) in O(vault_server_config_directory).
        type: path
      vault_server_protect_data:
        description: Whether to refuse, on a node with data, to remove the seal or the static seal key, or to change or remove an C(audit) stanza.
        type: bool
        default: true
      vault_server_kms_plugin:
        description:
          - KMS plugin, which OpenBao 2.7 and newer need for a cloud KMS seal.
          - C(archive) is a URL or a path on the controller. C(checksum) is the archive's checksum, prefixed with C(sha256:).
            C(command) is the path of the plugin in the archive.
        type: dict
        default: {}
      vault_server_plugin_directory:
        description: Value of the server's C(plugin_directory) setting. Used only if O(vault_server_kms_plugin) is set.
          The default is C(/usr/local/lib/openbao-plugins).
        type: path
      vault_server_telemetry:
        description: Options of the C(telemetry) stanza. If empty, the stanza is omitted.
        type: dict
        default: {prometheus_retention_time: 24h, disable_hostname: true}
      vault_server_metrics_unauthenticated:
        description: Whether C(sys/metrics) is accessible without a token.
        type: bool
        default: false
      vault_server_audit_file:
        description: >-
          Audit log on each node, in O(vault_server_log_directory). On Vault, enabling the device needs O(vault_server_auth) or your own token. On OpenBao,
          the role writes an C(audit) stanza. You cannot change the path afterward. The role lets logrotate rotate the file, unless your own
          configuration of logrotate covers it.
        type: str
        default: ""
      vault_server_auth:
        description:
          - Vault credentials. Accepts the authentication options of the Vault modules. If set, the leader steps down
            before its restart, and the role restarts the next node only when the cluster can tolerate the loss of a node.
          - The credentials need C(update) and C(sudo) on C(sys/step-down), and C(read) on C(sys/storage/raft/configuration) and
            C(sys/storage/raft/autopilot/state). To enable the audit device, they also need C(read), C(update) and C(sudo) on C(sys/audit) and
            C(sys/audit/file). To test the mounts, they need C(read) on C(sys/mounts) and C(sys/auth).
          - If a node of OpenBao's standby site votes, the role demotes it with these credentials, or else with your own token. That needs
            C(update) on C(sys/storage/raft/demote).
        type: dict
        default: {}
      vault_server_unseal_keys:
        description: >-
          Key shares that unseal a restarted node with a Shamir seal. Without them, the role fails after the first restart. A list, one
          string, or the output of C(operator init). The default is C(vault_key_shares).
        type: raw
      vault_server_upgrade_snapshot:
        description: Whether to take a snapshot before the first node restarts with another version. By default, the role runs the nightly backup on the leader.
        type: bool
        default: true
      vault_server_accept_dead_mounts:
        description: Whether to accept the risks C(dead_mounts) and C(unchecked_mounts) for every version. A dead mount remains an open point.
        type: bool
        default: false
        version_added: 1.1.0
      vault_server_upgrade_snapshot_directory:
        description: Existing directory on the controller for that snapshot, instead of the nightly backup. O(vault_server_auth) must allow a snapshot.
        type: str
        default: ""
      vault_server_wait_timeout:
        description: Timeout in seconds for each task that waits for a node or the cluster. Also accepts a duration, such as V(15m).
        type: raw
        default: 120
