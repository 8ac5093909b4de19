---
# `vault` or `openbao`. Instead of this option, set vault_product in the inventory, because the other playbooks also read vault_product.
vault_server_product: "{{ vault_product | default(__vault_server_site.product) | default('vault') | lower }}"

# Inventory group of the cluster's nodes. Each host needs vault_api_addr.
vault_server_group: vault

# Installation method: package (from the host's package repositories), archive or binary.
vault_server_install_method: package
vault_server_package: "{{ vault_server_product }}"
# A .zip or .tar.gz archive that contains `vault` or `bao`. Use an https:// URL that the host downloads, or a path on the
# controller.
vault_server_archive: ""
# Path to the Vault binary on the controller. To use a path on the host, set vault_server_binary_on_host.
vault_server_binary: ""
vault_server_binary_on_host: false
# Checksum of the archive (required) or of the binary, as sha256:….
vault_server_checksum: ""
# Root runs the programs in this directory, so only root may have write access to it and to its parent directories.
vault_server_releases_directory: /usr/local/lib/{{ vault_server_product }}-releases

vault_server_user: "{{ vault_server_product }}"
vault_server_service: "{{ vault_recovery_service | default(vault_server_product, true) | regex_replace('[.]service$', '') }}"
vault_server_config_directory: "{{ __vault_server_traits.config_directory }}"
# The default follows vault_recovery_data_path, because the recovery playbook checks the free space in that directory.
vault_server_data_path: "{{ vault_recovery_data_path | default('/opt/' ~ vault_server_product ~ '/data') }}"
vault_server_log_directory: /var/log/{{ vault_server_product }}

vault_server_cluster_name: ""
vault_server_node_id: "{{ vault_quorum_node_id | default(inventory_hostname, true) }}"
# By default, Vault listens on all IPv4 addresses, or on all addresses if vault_api_addr is an IPv6 address.
vault_server_listen_address: "{{ '[::]' if '[' in vault_api_addr else '0.0.0.0' }}:8200"
vault_server_cluster_listen_address: "{{ '[::]' if '[' in vault_api_addr else '0.0.0.0' }}:8201"
# Maximum upload time for a request, such as a snapshot restore. 15 minutes is enough for 10 GB at 12 MB/s.
# Vault's default is 30s.
vault_server_http_read_timeout: 15m
vault_server_raft: {}
vault_server_ui: false
vault_server_log_level: info
# HCL that is appended to the configuration.
vault_server_extra_config: ""

# PEM file on the controller that contains the CA certificates. It is also copied to the hosts, because the nodes verify
# each other when they join. If this option is empty, the system trust store is used.
vault_server_ca_cert: >-
  {{ vault_recovery_ca_cert | default(lookup('custodes.security_dr._call', 'inputs.logins.vault_default', 'ca_cert')) }}
# Certificate and key files on the controller. Leave them empty if another tool writes vault_server_tls_cert_file and
# vault_server_tls_key_file on the host.
vault_server_tls_cert: ""
vault_server_tls_key: ""
vault_server_tls_cert_file: "{{ vault_server_config_directory }}/tls/server.pem"
vault_server_tls_key_file: "{{ vault_server_config_directory }}/tls/server.key"

# Seal type (shamir, awskms, gcpckms, azurekeyvault, transit or static) and the options of its stanza. Put secrets into
# vault_server_environment.
vault_server_seal_type: shamir
vault_server_seal_options: {}
vault_server_environment: {}
# If the node already holds data, refuse to remove the seal or the static seal key, and refuse to change or remove an audit stanza.
vault_server_protect_data: true
# OpenBao KMS plugin, with the keys archive, checksum and command. OpenBao 2.7 and newer need a plugin for a cloud KMS seal.
vault_server_kms_plugin: {}
vault_server_plugin_directory: /usr/local/lib/{{ vault_server_product }}-plugins

# The default is {prometheus_retention_time: 24h, disable_hostname: true}. As a template, it lets {} work with hash_behaviour=merge.
vault_server_telemetry: "{{ __vault_server_telemetry_default }}"
vault_server_metrics_unauthenticated: false
# Audit log file, which logrotate rotates daily. If empty, the role does not enable an audit device. If the product is Vault,
# the role enables the device with vault_server_auth, or else with your own token.
vault_server_audit_file: ""

# Credentials (Vault module options) used to step down the leader, check fault tolerance and enable the audit device. If
# empty, the leader gives up leadership when it stops.
vault_server_auth: {}
# Key shares that unseal a restarted node if the cluster uses a Shamir seal. Keep them in Ansible Vault.
vault_server_unseal_keys: "{{ vault_key_shares | default([], true) }}"
# Take a snapshot before the first node restarts with another version. By default, the role runs the nightly backup on the leader.
vault_server_upgrade_snapshot: true
# Existing directory on the controller for that snapshot, instead of the nightly backup. This option needs vault_server_auth.
vault_server_upgrade_snapshot_directory: ""
# Accept the risks dead_mounts and unchecked_mounts for every version.
vault_server_accept_dead_mounts: false
# Timeout in seconds for each task that waits for the nodes.
vault_server_wait_timeout: 120
