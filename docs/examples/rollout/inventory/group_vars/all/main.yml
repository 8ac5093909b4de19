---
# Replace the example.com addresses, CHECKSUM and KEY_ID. The variables that begin with vaulted_ belong in secrets.yml.
# site_files is the directory `files` beside the inventory. It only avoids repetition.
site_files: "{{ ansible_inventory_sources | last | dirname }}/files"

custodes_docs_url: https://docs.example.com/security_dr/docs

vault_api_addr: "https://{{ inventory_hostname }}.example.com:8200"
vault_server_install_method: binary
vault_server_binary: /opt/dist/vault
vault_server_binary_on_host: true
vault_server_checksum: sha256:CHECKSUM
vault_server_cluster_name: prod
vault_server_ca_cert: "{{ site_files }}/ca.pem"
vault_server_tls_cert: "{{ site_files }}/{{ inventory_hostname }}.pem"
vault_server_tls_key: "{{ site_files }}/{{ inventory_hostname }}.key"
vault_server_seal_type: awskms
vault_server_seal_options: {region: eu-central-1, kms_key_id: KEY_ID, endpoint: "https://kms.example.com"}  # Omit endpoint for AWS.
vault_server_environment: {AWS_ACCESS_KEY_ID: "{{ vaulted_aws_id }}", AWS_SECRET_ACCESS_KEY: "{{ vaulted_aws_secret }}"}
vault_server_metrics_unauthenticated: true

vault_store:
  type: s3
  bucket: vault-snapshots
  prefix: prod
  region: eu-central-1
  access_key: "{{ vaulted_aws_id }}"
  secret_key: "{{ vaulted_aws_secret }}"
  # Omit these two options for AWS.
  endpoint_url: https://s3.example.com
  addressing_style: path

monitoring_rules_install: true
monitoring_rules_alertmanagers: ["mon-1:9093", "mon-2:9093"]
monitoring_rules_blackbox: 127.0.0.1:9115
monitoring_rules_targets:
  prometheus: ["mon-1:9090", "mon-2:9090"]
  alertmanager: "{{ monitoring_rules_alertmanagers }}"
  vault: {prod: "{{ groups.vault | map('regex_replace', '$', '.example.com:8200') }}"}
  vault-health: {prod: "{{ groups.vault | map('regex_replace', '^(.+)$', 'https://\\1.example.com:8200/v1/sys/health') }}"}
  loki-ready: ["https://app-1.example.com:3100/ready", "https://app-2.example.com:3100/ready"]
  node: {prod: "{{ groups.all | map('regex_replace', '$', ':9100') }}"}
  fluent-bit: {prod: "{{ groups.all | map('regex_replace', '$', ':2020') }}"}
alertmanager_routes_install: true
alertmanager_routes_peers: ["mon-1:9094", "mon-2:9094"]
alertmanager_routes_receivers:
  pager: {type: webhook, url: "https://pager.example.com/alerts"}
  chat: {type: webhook, url: "https://chat.example.com/alerts"}
  beat-1: {type: heartbeat, url: "https://ping.example.com/mon-1", prometheus: mon-1}
  beat-2: {type: heartbeat, url: "https://ping.example.com/mon-2", prometheus: mon-2}
alertmanager_routes_critical: [pager, chat]
alertmanager_routes_default: [chat]
alertmanager_routes_watchdog: [beat-1, beat-2]
watchdog_prometheus: [{name: mon-1, url: "http://mon-1:9090"}, {name: mon-2, url: "http://mon-2:9090"}]
watchdog_alertmanager: [{name: mon-1, url: "http://mon-1:9093"}, {name: mon-2, url: "http://mon-2:9093"}]
watchdog_delivery: {destinations: [{name: emergency, type: webhook, url: "https://hooks.example.com/emergency"}]}
vault_canary_name: prod
vault_canary_vault:
  url: https://vault-1.example.com:8200  # Prefer the URL of your load balancer.
  auth_method: approle
  role_id: "{{ vaulted_canary_role_id }}"
  secret_id_credential: canary-secret-id
vault_canary_credentials: {canary-secret-id: "{{ vaulted_canary_secret_id }}"}

fluent_bit_inputs: [{type: journal, read_from_tail: true}, {type: files, path: /var/log/security/alerts.log}]
fluent_bit_primary: {type: loki, host: app-1.example.com, port: 3100}
fluent_bit_secondary: {type: loki, host: app-2.example.com, port: 3100}
fluent_bit_metrics_listen: 0.0.0.0
log_pipeline_backends:
  - {name: primary, type: loki, url: "https://app-1.example.com:3100", ca_cert: "{{ site_files }}/ca.pem"}
  - {name: secondary, type: loki, url: "https://app-2.example.com:3100", ca_cert: "{{ site_files }}/ca.pem"}
host_detection_infrastructure: {log_store: {url: "https://app-1.example.com:3100"}}
host_detection_delivery: {destinations: [{name: security, type: webhook, url: "https://hooks.example.com/security"}]}
