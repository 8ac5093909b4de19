---
argument_specs:
  main:
    short_description: Take verified Vault snapshots on a schedule
    description:
      - Installs the snapshot agent, grants it access to Vault, and runs it with a systemd timer. The agent verifies
        each snapshot in every destination.
    options:
      vault_snapshot_vault:
        description: >-
          Connection and authentication settings for the agent. Accepts the same options as the Vault modules. To pass a
          secret, append C(_credential) to the option name, as in C(secret_id_credential), and set it to a key of
          O(vault_snapshot_credentials). If neither C(auth_method) nor C(role_id) is set, the role creates an AppRole.
        type: dict
      vault_snapshot_destinations:
        description: >-
          Snapshot stores (URLs, paths or dictionaries), in the same format as the C(destinations) option of
          M(custodes.security_dr.vault_snapshot_backup). To pass a secret, append C(_credential) to the option name, as in
          C(secret_key_credential). The role creates the directories for C(filesystem) destinations.
          The default is C(vault_store), or else the directory C(/var/backups/vault).
        type: raw
      vault_snapshot_credentials:
        description: Secrets, keyed by name. Only root and the service can read them.
        type: dict
        no_log: true
        default: {}
      vault_snapshot_admin:
        description: >-
          Credentials used on the controller to create the policy and the AppRole. Accepts the same options as the Vault
          modules. If empty, the role does not manage the policy or the AppRole.
          Besides writing those, the credentials need C(update) on C(secret-id/lookup), C(secret-id-accessor/lookup) and C(secret-id-accessor/destroy)
          below the AppRole. For a lifetime, they need C(read) and C(sudo) on C(sys/auth/approle/tune), or on C(sys/auth/token/tune) if the mount is missing.
        type: dict
        default: {}
      vault_rpo:
        description:
          - Recovery point objective, such as V(30m), and at least V(5s). If it is not set, the agent runs every night.
          - Below V(2m), the agent archives the Raft log, which C(protect_vault) must set up first, and takes snapshots as for V(30m).
          - Sets the schedule to half of this time or less, the threshold of C(VaultSnapshotStale), and the retention of destinations that have none.
            Other variables win, and no installed retention or time limit gets shorter. See C(docs/reference/backup-rules.md).
        type: raw
        version_added: 1.1.0
      vault_snapshot_log_keep_days:
        description: Days for which the stores keep the Raft log, if O(vault_rpo) is below V(2m). Also accepts a duration, such as V(12h).
        type: raw
        default: 2
        version_added: 1.2.0
      vault_snapshot_name:
        description:
          - Name of the cluster in the units, directories and metrics, if this host backs up several clusters.
          - It does not rename the CronJob, so each cluster needs its own namespace.
        type: str
        default: ""
      vault_snapshot_io_class:
        description: I/O scheduling class of the backup.
        type: str
        choices: [idle, best-effort]
        default: idle
      vault_snapshot_heartbeat:
        description: "Heartbeat to ping after each backup, such as C({url_credential: NAME}). See C(docs/guides/monitoring.md)."
        type: dict
        default: {}
      vault_snapshot_only_on_leader:
        description: Whether only the leader takes snapshots. Set it to V(false) on a backup host.
        type: bool
        default: true
      vault_snapshot_max_key_loss_percent:
        description: >-
          Largest drop in the number of keys since the last valid snapshot. Above it, the agent flags the snapshot, and deletes nothing.
          Tokens, leases and other keys that expire by design do not count.
        type: int
        default: 50
      vault_snapshot_read_back_every:
        description: >-
          Number of runs between two full downloads of a stored copy. A store without checksums is read back in every run. With
          C(vault_rpo), the default is the runs of one day, at least 7.
        type: int
        default: 7
      vault_snapshot_first_byte_timeout:
        description:
          - Seconds to wait for the first byte of the snapshot. The leader reads its entire database before it sends any data.
          - Also accepts a duration, such as V(15m).
        type: raw
        default: 600
      vault_snapshot_seal_key_id:
        description: Seal key ID to record in the manifests. The agent cannot read this ID from Vault.
        type: str
        default: ""
      vault_snapshot_recovery_role:
        description: AppRole used to log in during a recovery, such as C(auth/approle/role/recovery). The manifests record the age of its secret IDs.
        type: str
        default: ""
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
        description: >-
          Networks from which the AppRole can log in, such as V(192.0.2.10/32). If empty, the role binds the secret ID of a Vault node to
          the IP address in the node's own URL, or to its subnets if that URL has its name.
          On other hosts, the secret ID works from any address, which the result notes.
          A change immediately applies to all secret IDs and new tokens. To allow every address, list V(0.0.0.0/0) and V(::/0).
        type: list
        elements: str
        default: []
      vault_snapshot_secret_id_ttl:
        description: >-
          Lifetime of a secret ID in seconds, at most the mount's maximum lease TTL. V(0) means no expiry. A run of the role replaces a
          secret ID that has passed half of its lifetime, or has another lifetime. An expired one fails the backups. Also accepts a
          duration, such as V(30d).
        type: raw
        default: 0
      vault_snapshot_on_calendar:
        description: Schedule, in systemd C(OnCalendar) format. With O(vault_rpo), the default follows from it.
        type: str
        default: "*-*-* 02:00:00"
      vault_snapshot_randomized_delay:
        description: >-
          The timer's C(RandomizedDelaySec). Ignored with O(vault_snapshot_only_on_leader), because then all nodes must start together. With
          C(vault_rpo), the default is V(0).
        type: str
        default: 30m
      vault_snapshot_timeout:
        description: The service's C(TimeoutStartSec).
        type: str
        default: 4h
      vault_snapshot_verify:
        description: Whether to take a snapshot after a change of the agent, and to fail if that fails.
        type: bool
        default: true
      vault_snapshot_state_directory:
        description: Directory for the lock file and for metadata about the last valid snapshot. The default is C(/var/lib/custodes/vault-snapshot[-NAME]).
        type: path
      vault_snapshot_metrics_directory:
        description: >-
          Directory that the node_exporter textfile collector reads. If empty, the agent writes no metrics.
          With the default, the role uses the directory of the running exporter. The directory becomes writable for its group,
          which the agent joins. The agent's group replaces the group root. Outside of C(/var/lib/prometheus),
          only root may write to its parent directories, because a link in place of the directory prevents the service from starting.
        type: str
        default: /var/lib/prometheus/node-exporter
      vault_snapshot_python:
        description: Python interpreter (3.9 or newer) for the virtual environment.
        type: path
        default: /usr/bin/python3
      vault_snapshot_requirements:
        description:
          - Requirements file on the controller, with a version and hashes for every package. The default file is part of the role.
          - Alternatively, a list of pip requirements, which the role installs without checking hashes.
        type: raw
        default: requirements.lock
      vault_snapshot_wheels:
        description: Directory of wheels on the controller, for hosts without access to a package index.
        type: str
        default: ""
      vault_snapshot_kubernetes_manifest:
        description: Output path on the controller for the Kubernetes CronJob manifest. If empty, no manifest is written.
        type: str
        default: ""
      vault_snapshot_kubernetes_image:
        description: Image of your own, with Python and the agent's packages. Google, Azure and age need it. If empty, ConfigMaps hold the packages.
        type: str
        default: ""
      vault_snapshot_kubernetes_python_image:
        description: Image with only Python 3.10 or newer, such as a mirror of the default, C(docker.io/library/python:3.13-slim).
        type: str
        default: ""
      vault_snapshot_kubernetes_pull_policy:
        description: The container's C(imagePullPolicy).
        type: str
        default: ""
      vault_snapshot_kubernetes_pull_secrets:
        description: Names of the Secrets with which Kubernetes pulls the image.
        type: list
        elements: str
        default: []
      vault_snapshot_kubernetes_service_account:
        description: Existing service account, such as one with a cloud identity. If empty, the manifest creates C(vault-snapshot).
        type: str
        default: ""
      vault_snapshot_kubernetes_resources:
        description: The container's C(resources). Without an image of your own, the default requests 100m and 128Mi, and limits memory to 1Gi.
        type: dict
        default: {}
      vault_snapshot_kubernetes_labels:
        description: 'Labels of the CronJob and of its pods, such as C({azure.workload.identity/use: "true"}).'
        type: dict
        default: {}
        version_added: 1.3.0
      vault_snapshot_kubernetes_annotations:
        description: 'Annotations of the CronJob and of its pods, such as C({linkerd.io/inject: disabled}).'
        type: dict
        default: {}
        version_added: 1.3.0
      vault_snapshot_kubernetes_security_context:
        description: >-
          The pod's C(securityContext), which replaces the whole default. On OpenShift, omit the three IDs. Elsewhere, the pod
          needs C(runAsUser), and can read its Secret only with C(fsGroup).
        type: dict
        default: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
        version_added: 1.3.0
      vault_snapshot_kubernetes_namespace:
        description: Namespace of the CronJob.
        type: str
        default: vault
      vault_snapshot_kubernetes_schedule:
        description: CronJob schedule, in cron format. With O(vault_rpo), the default follows from it.
        type: str
        default: "0 2 * * *"
      vault_snapshot_kubernetes_deadline:
        description: Timeout for each run in seconds. Also accepts a duration, such as V(15m).
        type: raw
        default: 14400
      vault_snapshot_kubernetes_secret:
        description: Name of the Kubernetes Secret that holds the credentials. Its keys are the names that the C(*_credential) options refer to.
        type: str
        default: ""
      vault_snapshot_kubernetes_ca_configmap:
        description: Name of the ConfigMap that holds Vault's CA certificate. It is mounted at C(/etc/vault.d), or at C(/etc/openbao) for OpenBao.
        type: str
        default: ""
      vault_snapshot_kubernetes_claim:
        description: >-
          Name of a PersistentVolumeClaim for metadata about the last valid snapshot. If empty, the agent cannot
          compare a new snapshot with the previous one.
        type: str
        default: ""
