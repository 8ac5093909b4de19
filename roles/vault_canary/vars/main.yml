---
__vault_canary_agent: /usr/local/bin/custodes
__vault_canary_interpreter: /opt/custodes/venv/bin/python
__vault_canary_config_file: /etc/custodes/canary.json
__vault_canary_credentials_directory: /etc/custodes/credentials
__vault_canary_state_directory: /var/lib/custodes/canary
# The user prometheus owns /var/lib/prometheus, and could replace a subdirectory with a link that systemd cannot resolve.
__vault_canary_writable_metrics_path: "{{ vault_canary_metrics_directory | regex_replace('^/var/lib/prometheus/.*', '/var/lib/prometheus') }}"
__vault_canary_credentials: "{{ vault_canary_credentials | combine(__vault_canary_login.credentials | default({})) }}"

__vault_canary_config: >-
  {{ {
    'name': vault_canary_name,
    'vault': vault_canary_vault | combine(__vault_canary_login.vault | default({})),
    'read_path': vault_canary_read_path,
    'write_path': vault_canary_write_path,
    'certificate_path': vault_canary_certificate_path,
    'common_name': vault_canary_common_name,
    'credential_path': vault_canary_credential_path,
    'audit_backends': vault_canary_audit_backends,
    'heartbeat': vault_canary_heartbeat,
    'state_directory': __vault_canary_state_directory,
    'metrics_file': (vault_canary_metrics_directory ~ '/vault_canary.prom') if vault_canary_metrics_directory | length > 0 else none,
  } }}
