---
# Set to "absent" to remove the canary.
vault_canary_state: present
# Connection and login options, as in the Vault modules. To pass a secret, append _credential to the option name:
# {url: …, ca_cert: …, auth_method: approle, role_id: …, secret_id_credential: canary-secret-id}
# The default is the first node of the group vault. Without auth_method, the role creates a login.
vault_canary_vault: "{{ __vault_canary_derived.settings.vault_canary_vault | default({}) }}"
# Options with which the controller logs in to create that login. By default, it uses your token, as the command vault does.
vault_canary_admin: {}
# Secrets, keyed by name. Each name begins with "canary-". Encrypt the secrets with ansible-vault.
vault_canary_credentials: {}
# Name of the Vault cluster in metrics and alerts. If empty, the name is the host and port of the URL.
vault_canary_name: "{{ __vault_canary_derived.settings.vault_canary_name | default('') }}"

# Paths of the steps. An empty path disables its step, but the canary always reads.
vault_canary_read_path: custodes-canary/read
vault_canary_write_path: custodes-canary/write/{{ inventory_hostname }}
vault_canary_certificate_path: ""
vault_canary_common_name: custodes-canary.invalid
vault_canary_credential_path: ""

# Log backends that must receive the audit log: [{name: primary, type: loki, url: …, token_credential: canary-loki}, …]
vault_canary_audit_backends: []

# Heartbeat to ping after each run: {url_credential: canary-heartbeat}. See docs/guides/monitoring.md.
vault_canary_heartbeat: {}
# Directory that the node_exporter textfile collector reads. If empty, no metrics are written.
# With the default, the role uses the directory of the running exporter.
vault_canary_metrics_directory: /var/lib/prometheus/node-exporter
# Run the canary to verify each change.
vault_canary_verify: true
