---
# `vault` or `openbao`. Set vault_product in the inventory instead, because the other playbooks need it too.
vault_server_product: "{{ vault_product | default('vault') }}"

# Inventory group of the cluster's nodes. Each host needs vault_api_addr.
vault_server_group: vault

# Installation method: package (from a repository of the host), archive or binary.
vault_server_install_method: package
vault_server_package: "{{ vault_server_product }}"
# An https:// URL that the host downloads, or a file on the controller: a .zip or .tar.gz that contains `vault` or `bao`.
vault_server_archive: ""
# Path to the Vault binary on the controller. To use a path on the host, set vault_server_binary_on_host.
vault_server_binary: ""
vault_server_binary_on_host: false
# Checksum of the archive (required) or of the binary, as sha256:….
vault_server_checksum: ""
# Root runs the programs in this directory, so only root may have write access to it and to its parent directories.
vault_server_releases_directory: /usr/local/lib/{{ vault_server_product }}-releases

vault_server_user: "{{ vault_server_product }}"
vault_server_service: "{{ vault_server_product }}"
vault_server_config_directory: "{{ __vault_server_traits.config_directory }}"
# The recovery checks the free space of the same directory.
vault_server_data_path: "{{ vault_recovery_data_path | default('/opt/' ~ vault_server_product ~ '/data') }}"
vault_server_log_directory: /var/log/{{ vault_server_product }}

vault_server_cluster_name: ""
vault_server_node_id: "{{ inventory_hostname }}"
# All IPv4 addresses, or all addresses if vault_api_addr is an IPv6 address.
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
# each other when they join. If it is empty, the system trust store is used.
vault_server_ca_cert: >-
  {{ vault_recovery_ca_cert | default(lookup('ansible.builtin.env', 'BAO_CACERT', default=lookup('ansible.builtin.env', 'VAULT_CACERT'))) }}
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
# Refuse to drop the static seal key, or to change or remove an audit stanza, on a node with data.
vault_server_protect_data: true
# KMS plugin of OpenBao: archive, checksum and command. OpenBao 2.7 and newer need one for a cloud seal.
vault_server_kms_plugin: {}
vault_server_plugin_directory: /usr/local/lib/{{ vault_server_product }}-plugins

vault_server_telemetry:
  prometheus_retention_time: 24h
  disable_hostname: true
vault_server_metrics_unauthenticated: false
# Audit log file. If empty, the role does not enable an audit device. With Vault, it requires vault_server_auth.
vault_server_audit_file: ""

# Credentials (Vault module options) used to step down the leader, check fault tolerance and enable the audit device. If
# empty, the leader gives up leadership when it stops.
vault_server_auth: {}
# Key shares that unseal a node after its restart, with a Shamir seal. Keep them in Ansible Vault.
vault_server_unseal_keys: []
# Timeout in seconds for each task that waits for the nodes.
vault_server_wait_timeout: 120
