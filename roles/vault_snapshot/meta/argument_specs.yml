---
argument_specs:
  main:
    short_description: Take verified Vault snapshots every night
    description:
      - Installs the snapshot agent, grants it access to Vault, and runs it with a systemd timer. The agent verifies
        each snapshot in every destination.
    options:
      vault_snapshot_vault:
        description: >-
          Connection and authentication settings for the agent. Accepts the same options as the Vault modules. For a
          secret option X, set C(X_credential) to a name in O(vault_snapshot_credentials). Without C(auth_method) and
          C(role_id), the role creates an AppRole.
        type: dict
      vault_snapshot_destinations:
        description: >-
          Snapshot stores, in the same format as the C(destinations) option of
          M(custodes.security_dr.vault_snapshot_backup). For a secret option X, set C(X_credential). The role creates
          the directories for C(filesystem) destinations.
        type: list
        elements: dict
      vault_snapshot_credentials:
        description: Secrets, keyed by name. Only root can read their files, and systemd passes them to the service.
        type: dict
        no_log: true
        default: {}
      vault_snapshot_only_on_leader:
        description: Whether only the leader takes snapshots. Set it to V(false) on a backup host.
        type: bool
        default: true
      vault_snapshot_max_key_loss_percent:
        description: >-
          Maximum percentage drop in the key count, compared with the last valid snapshot. If a snapshot exceeds it, the
          agent flags it and does not delete any old snapshots.
        type: int
        default: 50
      vault_snapshot_read_back_every:
        description: Number of runs between full verification downloads. Applies to stores that report checksums.
        type: int
        default: 7
      vault_snapshot_first_byte_timeout:
        description: Timeout in seconds until the leader sends the first byte. The leader reads its entire database first.
        type: int
        default: 600
      vault_snapshot_seal_key_id:
        description: Seal key ID to record in the manifests. Vault does not report it.
        type: str
        default: ""
      vault_snapshot_recovery_role:
        description: AppRole that a recovery uses, such as C(auth/approle/role/recovery). The manifests record the age of its secret IDs.
        type: str
        default: ""
      vault_snapshot_admin:
        description: >-
          Credentials used on the controller to create the policy and the AppRole. Accepts the same options as the Vault
          modules. If empty, the role does not manage the policy or the AppRole.
        type: dict
        no_log: true
        default: {}
      vault_snapshot_policy:
        description: Name of the policy.
        type: str
        default: vault-snapshot
      vault_snapshot_approle:
        description: Name of the AppRole.
        type: str
        default: vault-snapshot
      vault_snapshot_approle_mount:
        description: Mount path of the AppRole auth method. The role enables it if necessary.
        type: str
        default: approle
      vault_snapshot_bound_cidrs:
        description: Networks from which the AppRole can log in, such as V(192.0.2.10/32). If empty, there is no
          restriction.
        type: list
        elements: str
        default: []
      vault_snapshot_on_calendar:
        description: Schedule, in systemd C(OnCalendar) format.
        type: str
        default: "*-*-* 02:00:00"
      vault_snapshot_randomized_delay:
        description: >-
          Maximum random delay. Sets the systemd option C(RandomizedDelaySec). It is ignored with
          O(vault_snapshot_only_on_leader), because then all nodes must start at the same time.
        type: str
        default: 30m
      vault_snapshot_timeout:
        description: Timeout for each run. Sets the systemd option C(TimeoutStartSec).
        type: str
        default: 4h
      vault_snapshot_verify:
        description: Whether the role takes a snapshot after a change, and fails if the snapshot fails.
        type: bool
        default: true
      vault_snapshot_state_directory:
        description: Directory for the lock and for metadata about the last valid snapshot.
        type: path
        default: /var/lib/custodes/vault-snapshot
      vault_snapshot_metrics_directory:
        description: Directory that the node_exporter textfile collector reads. If empty, the agent writes no metrics.
        type: str
        default: /var/lib/prometheus/node-exporter
      vault_snapshot_python:
        description: Python interpreter (3.9 or newer) for the virtual environment.
        type: path
        default: /usr/bin/python3
      vault_snapshot_requirements:
        description: Packages to install in the virtual environment.
        type: list
        elements: str
        default: ["hvac>=2.1.0", "boto3>=1.36.0", "requests>=2.31.0"]
      vault_snapshot_wheels:
        description: Directory of wheels on the controller, for hosts without access to a package index.
        type: str
        default: ""
      vault_snapshot_kubernetes_manifest:
        description: Output path on the controller for the Kubernetes CronJob manifest. If empty, no manifest is written.
        type: str
        default: ""
      vault_snapshot_kubernetes_image:
        description: Container image for the CronJob. It must include Python and O(vault_snapshot_requirements).
        type: str
        default: ""
      vault_snapshot_kubernetes_namespace:
        description: Namespace of the CronJob.
        type: str
        default: vault
      vault_snapshot_kubernetes_schedule:
        description: CronJob schedule, in cron format.
        type: str
        default: "0 2 * * *"
      vault_snapshot_kubernetes_deadline:
        description: Timeout for each run in seconds.
        type: int
        default: 14400
      vault_snapshot_kubernetes_secret:
        description: Name of a Secret with the credentials, keyed by the names in C(X_credential).
        type: str
        default: ""
      vault_snapshot_kubernetes_ca_configmap:
        description: Name of a ConfigMap with Vault's CA certificate, which is mounted at C(/etc/vault.d), or at C(/etc/openbao) for OpenBao.
        type: str
        default: ""
      vault_snapshot_kubernetes_claim:
        description: >-
          Name of a PersistentVolumeClaim for metadata about the last valid snapshot. Without it, no run can compare its
          snapshot with the previous one.
        type: str
        default: ""
