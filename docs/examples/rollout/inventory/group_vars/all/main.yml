---
# Replace the example.com addresses and KEY_ID. secrets.yml has vault_server_environment.
vault_api_addr: "https://{{ inventory_hostname }}.example.com:8200"
vault_server_cluster_name: prod
vault_server_ca_cert: files/ca.pem
vault_server_tls_cert: "files/{{ inventory_hostname }}.pem"
vault_server_tls_key: "files/{{ inventory_hostname }}.key"
vault_server_seal_type: awskms
vault_server_seal_options: {region: eu-central-1, kms_key_id: KEY_ID, endpoint: "https://kms.example.com"}  # Omit endpoint for AWS.
vault_server_metrics_unauthenticated: true
vault_server_audit_file: /var/log/vault/audit.log

vault_store:
  type: s3
  bucket: vault-snapshots
  prefix: prod
  region: eu-central-1
  access_key: "{{ vault_server_environment.AWS_ACCESS_KEY_ID }}"
  secret_key: "{{ vault_server_environment.AWS_SECRET_ACCESS_KEY }}"
  # Omit these two options for AWS.
  endpoint_url: https://s3.example.com
  addressing_style: path

fluent_bit_install: true
fluent_bit_primary: {type: loki, host: app-1.example.com, port: 3100, ca_file: files/ca.pem}
fluent_bit_secondary: {type: loki, host: app-2.example.com, port: 3100, ca_file: files/ca.pem}

host_detection_delivery: {destinations: [{name: security, type: webhook, url: "https://hooks.example.com/security"}]}

monitoring_rules_install: true
alertmanager_routes_install: true
alertmanager_routes_receivers:
  pager: {type: webhook, url: "https://pager.example.com/alerts"}
  chat: {type: webhook, url: "https://chat.example.com/alerts"}
  beat-1: {type: heartbeat, url: "https://ping.example.com/mon-1", prometheus: mon-1}
  beat-2: {type: heartbeat, url: "https://ping.example.com/mon-2", prometheus: mon-2}
alertmanager_routes_critical: [pager, chat]
alertmanager_routes_default: [chat]
alertmanager_routes_watchdog: [beat-1, beat-2]
watchdog_delivery: {destinations: [{name: emergency, type: webhook, url: "https://hooks.example.com/emergency"}]}
