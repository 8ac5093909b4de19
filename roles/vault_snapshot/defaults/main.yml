---
# The defaults from __vault_snapshot_plan follow vault_rpo, if it is set. meta/argument_specs.yml has their values without it.

# To back up several clusters from one host, run the role once for each cluster, with its own name.
vault_snapshot_name: ""
# Connection and authentication settings for the agent. Accepts the same options as the Vault modules. If neither
# auth_method nor role_id is set, the role creates an AppRole.
vault_snapshot_vault:
  url: "{{ vault_api_addr | default('') }}"
  ca_cert: "{{ '/etc/openbao' if vault_product | default('vault') | lower == 'openbao' else '/etc/vault.d' }}/ca.pem"
# Snapshot stores, in the same format as the `destinations` option of the vault_snapshot_backup module. Without
# vault_store, the default is /var/backups/vault, which is lost if the host is lost.
vault_snapshot_destinations: "{{ __vault_snapshot_default_destinations }}"
# Secrets, keyed by name. To use a secret in an option above, append _credential to the option name, as in
# secret_key_credential: NAME. Keep the secrets in Ansible Vault.
vault_snapshot_credentials: {}
# Heartbeat to ping after each backup: {url_credential: NAME}. See docs/guides/monitoring.md.
vault_snapshot_heartbeat: {}

# The timer starts at the same time on every node of the cluster, and only the leader takes the snapshot.
vault_snapshot_only_on_leader: true
vault_snapshot_max_key_loss_percent: 50
vault_snapshot_log_keep_days: 2
vault_snapshot_read_back_every: "{{ __vault_snapshot_plan.read_back_every }}"
vault_snapshot_first_byte_timeout: "{{ __vault_snapshot_plan.first_byte_timeout }}"
# Seal key ID to record in the manifests. The agent cannot read this ID from Vault.
vault_snapshot_seal_key_id: ""
# AppRole used to log in during a recovery, such as auth/approle/role/recovery. The manifests record the age of its secret IDs.
vault_snapshot_recovery_role: ""

# Credentials (Vault module options) used to create the policy and the AppRole. If empty, the role does not manage the
# policy or the AppRole.
vault_snapshot_admin: {}
vault_snapshot_policy: vault-snapshot
vault_snapshot_approle: vault-snapshot
vault_snapshot_approle_mount: approle
# Networks from which the AppRole can log in. If empty, the role binds the secret ID of a Vault node to the IP address in
# the node's own URL. On other hosts, the role warns, because it cannot predict the address that Vault sees.
vault_snapshot_bound_cidrs: []
# Lifetime of a secret ID in seconds. The default is 0 (no expiry, with a warning), because only a run of this role can replace a secret ID.
vault_snapshot_secret_id_ttl: 0

vault_snapshot_on_calendar: "{{ __vault_snapshot_plan.on_calendar }}"
# Only used if vault_snapshot_only_on_leader is false.
vault_snapshot_randomized_delay: "{{ __vault_snapshot_plan.randomized_delay }}"
# Timeout for each run. systemd stops a run that takes longer and marks it as failed.
vault_snapshot_timeout: "{{ __vault_snapshot_plan.timeout }}"
# I/O scheduling class of the backup: idle or best-effort.
vault_snapshot_io_class: idle
# Whether the role takes a snapshot after it changes the agent, to verify that the agent works.
vault_snapshot_verify: true

vault_snapshot_state_directory: /var/lib/custodes/vault-snapshot{{ '-' ~ vault_snapshot_name if vault_snapshot_name else '' }}
# Directory that the node_exporter textfile collector reads. If empty, no metrics are written.
vault_snapshot_metrics_directory: /var/lib/prometheus/node-exporter

vault_snapshot_python: /usr/bin/python3
# Requirements file on the controller, with a version and hashes for every package. The default file is part of the role.
vault_snapshot_requirements: requirements.lock
# Directory of wheels on the controller, for hosts without access to a package index.
vault_snapshot_wheels: ""

# Output path on the controller for the CronJob manifest.
vault_snapshot_kubernetes_manifest: ""
# Image of your own, with Python and the agent's packages. Google, Azure and age need it. If empty, ConfigMaps hold the packages.
vault_snapshot_kubernetes_image: ""
# Image with only Python 3.10 or newer, such as a mirror of the default, docker.io/library/python:3.13-slim.
vault_snapshot_kubernetes_python_image: ""
# The container's imagePullPolicy.
vault_snapshot_kubernetes_pull_policy: ""
# Names of the Secrets with which Kubernetes pulls the image.
vault_snapshot_kubernetes_pull_secrets: []
# Existing service account, such as one with a cloud identity. If empty, the manifest creates vault-snapshot.
vault_snapshot_kubernetes_service_account: ""
# The container's resources. Without an image of your own, the default requests 100m and 128Mi, and limits memory to 1Gi.
vault_snapshot_kubernetes_resources: {}
# Labels and annotations of the CronJob and of its pods, such as for a cloud identity or against a service mesh's proxy.
vault_snapshot_kubernetes_labels: {}
vault_snapshot_kubernetes_annotations: {}
# The pod's securityContext. On OpenShift, set it without the three IDs.
vault_snapshot_kubernetes_security_context:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile: {type: RuntimeDefault}
vault_snapshot_kubernetes_namespace: vault
vault_snapshot_kubernetes_schedule: "{{ __vault_snapshot_plan.kubernetes_schedule }}"
# Timeout for each run in seconds.
vault_snapshot_kubernetes_deadline: "{{ __vault_snapshot_plan.kubernetes_deadline }}"
# Kubernetes Secret that holds the credentials. Its keys are the names that the *_credential options refer to.
vault_snapshot_kubernetes_secret: ""
# ConfigMap with Vault's CA certificate as ca.pem, mounted at /etc/vault.d.
vault_snapshot_kubernetes_ca_configmap: ""
# PersistentVolumeClaim for metadata about the last valid snapshot. If empty, the agent cannot compare a new
# snapshot with the previous one.
vault_snapshot_kubernetes_claim: ""
