---
# meta/argument_specs.yml describes each variable. `make format` copies the values from module_utils/vault/protection/settings.py.
# The defaults from __vault_snapshot_plan follow vault_rpo, if it is set.
vault_snapshot_name: ""
vault_snapshot_vault:
  url: "{{ vault_api_addr | default('') }}"
  ca_cert: "{{ '/etc/openbao' if vault_product | default('vault') | lower == 'openbao' else '/etc/vault.d' }}/ca.pem"
vault_snapshot_destinations: "{{ __vault_snapshot_default_destinations }}"
vault_snapshot_credentials: {}
vault_snapshot_heartbeat: {}
vault_snapshot_only_on_leader: true
vault_snapshot_max_key_loss_percent: 50
vault_snapshot_log_keep_days: 2
vault_snapshot_read_back_every: "{{ __vault_snapshot_plan.read_back_every }}"
vault_snapshot_first_byte_timeout: "{{ __vault_snapshot_plan.first_byte_timeout }}"
vault_snapshot_seal_key_id: ""
vault_snapshot_recovery_role: ""
vault_snapshot_admin: {}
vault_snapshot_policy: vault-snapshot
vault_snapshot_approle: vault-snapshot
vault_snapshot_approle_mount: approle
vault_snapshot_bound_cidrs: []
vault_snapshot_secret_id_ttl: 0
vault_snapshot_on_calendar: "{{ __vault_snapshot_plan.on_calendar }}"
vault_snapshot_randomized_delay: "{{ __vault_snapshot_plan.randomized_delay }}"
vault_snapshot_timeout: "{{ __vault_snapshot_plan.timeout }}"
vault_snapshot_io_class: idle
vault_snapshot_verify: true
vault_snapshot_state_directory: /var/lib/custodes/vault-snapshot{{ '-' ~ vault_snapshot_name if vault_snapshot_name else '' }}
# With the default, the role uses the directory of the running node_exporter.
vault_snapshot_metrics_directory: /var/lib/prometheus/node-exporter
vault_snapshot_python: /usr/bin/python3
vault_snapshot_requirements: requirements.lock
vault_snapshot_wheels: ""
vault_snapshot_kubernetes_manifest: ""
vault_snapshot_kubernetes_image: ""
vault_snapshot_kubernetes_python_image: ""
vault_snapshot_kubernetes_pull_policy: ""
vault_snapshot_kubernetes_pull_secrets: []
vault_snapshot_kubernetes_service_account: ""
vault_snapshot_kubernetes_resources: {}
vault_snapshot_kubernetes_labels: {}
vault_snapshot_kubernetes_annotations: {}
# As a template, this default is replaced whole, also with hash_behaviour=merge.
vault_snapshot_kubernetes_security_context: "{{ __vault_snapshot_kubernetes_security_context_default }}"
vault_snapshot_kubernetes_namespace: vault
vault_snapshot_kubernetes_schedule: "{{ __vault_snapshot_plan.kubernetes_schedule }}"
vault_snapshot_kubernetes_deadline: "{{ __vault_snapshot_plan.kubernetes_deadline }}"
vault_snapshot_kubernetes_secret: ""
vault_snapshot_kubernetes_ca_configmap: ""
vault_snapshot_kubernetes_claim: ""
