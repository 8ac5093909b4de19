---
# The inputs of the files in expected/. Each run has the variables of the inventory, and works on the result of the previous one.
# An expected file has the result of the last run. CA is the path of a CA file.
hosts-defaults:
  - protect: {vault_store: "s3://backups/prod", vault_store_credentials: role}

hosts-all-settings:
  - protect: &all_settings
      vault_store:
        - type: s3
          bucket: backups
          prefix: prod
          endpoint_url: https://s3.example.com
          ca_cert: CA
          access_key: writer
          secret_key: writes
          object_lock_mode: COMPLIANCE
          object_lock_days: 14
          storage_class: STANDARD_IA
        - {path: /mnt/backups, retention: {max_age_days: 3, min_count: 9}}
      vault_kit_store_credentials: {access_key: reader, secret_key: reads}
      vault_escrow_stores: [{type: s3, bucket: escrow}]
      vault_rpo: 10s
      vault_protect_save_program: false
      vault_snapshot_name: eu
      vault_snapshot_heartbeat: {url_credential: ping}
      vault_snapshot_credentials: {ping: "https://ping.example.com/1"}
      vault_snapshot_on_calendar: "*:00/10"
      vault_snapshot_timeout: 9h
      vault_snapshot_io_class: best-effort
      vault_snapshot_read_back_every: "3"
      vault_snapshot_first_byte_timeout: 15m
      vault_snapshot_max_key_loss_percent: 20
      vault_snapshot_log_keep_days: 168h
      vault_snapshot_bound_cidrs: [192.0.2.0/24]
      vault_snapshot_secret_id_ttl: 30d
      vault_snapshot_metrics_directory: /var/lib/metrics
      vault_restore_test_canaries: [secret/canary]
      vault_restore_test_memory_max: 2G
      vault_restore_test_timeout: 90m

hosts-takeover:
  - protect: *all_settings
  - take_over: {access_key: writer, secret_key: rotated}

hosts-with-tester:
  - protect:
      vault_store: {url: "gs://backups/prod", service_account_key: "{}", age_recipients: [age1public]}
      vault_restore_test_stores: [{url: "gs://backups/prod", age_identity_credential: restore-age}]
      vault_restore_test_credentials: {restore-age: private}
      vault_restore_test_node: {seal_credentials: {access_key: kms, secret_key: decrypts}}
      vault_restore_test_on_calendar: daily
    testers: [tester]
    heartbeat: https://ping.example.com/2

hosts-role-then-protect:
  - role:
      vault_snapshot_admin: {token: admin}
      vault_snapshot_destinations: [{type: s3, bucket: old, secret_key_credential: s3, access_key: old, retention: {max_age_days: 5, min_count: 30}}]
      vault_snapshot_credentials: {s3: old-secret}
      vault_snapshot_on_calendar: "*-*-* 03:00:00"
  - protect: {vault_store: "s3://backups/prod", vault_store_credentials: {access_key: writer, secret_key: writes}}

hosts-protect-then-role:
  - protect: {vault_store: "s3://backups/prod", vault_store_credentials: {access_key: writer, secret_key: writes}, vault_rpo: 2h}
  - role: {vault_snapshot_max_key_loss_percent: 10}

role-defaults:
  - role: {vault_snapshot_admin: {token: admin}, vault_product: OpenBao}

role-backup-host:
  - role:
      vault_store: /srv/backups
      vault_rpo: 6h
      vault_snapshot_name: us
      vault_snapshot_only_on_leader: "no"
      vault_snapshot_randomized_delay: 600
      vault_snapshot_vault: {url: "https://vault.example.com", auth_method: cert}
      vault_snapshot_seal_key_id: key-1
      vault_snapshot_recovery_role: auth/approle/role/recovery
      vault_snapshot_metrics_directory: ""
      vault_snapshot_verify: false

role-restore-test:
  - restore_test_role:
      vault_store: s3://backups/prod
      vault_restore_test_canaries: [secret/canary]
      vault_restore_test_node: {restored_role_id: test, restored_secret_id_credential: restore-id}
      vault_restore_test_credentials: {restore-id: secret}
      vault_restore_test_max_key_loss_percent: "5"
      vault_restore_test_timeout: 1h30m

pods-defaults:
  - protect_pods: {vault_store: "s3://backups/prod", vault_store_credentials: {access_key: writer, secret_key: writes}}
    heartbeat: https://ping.example.com/3

pods-own-objects:
  - protect_pods:
      vault_store: {url: "s3://backups/prod?endpoint_url=https://s3.example.com", ca_cert: CA, object_lock_mode: GOVERNANCE, object_lock_days: 7}
      vault_store_credentials: role
      vault_rpo: 4h
      vault_snapshot_kubernetes_image: registry.example.com/agent:1
      vault_snapshot_kubernetes_namespace: backups
      vault_snapshot_kubernetes_secret: own
      vault_snapshot_kubernetes_pull_policy: Always
      vault_snapshot_kubernetes_pull_secrets: "one, two"
      vault_snapshot_kubernetes_service_account: identity
      vault_snapshot_kubernetes_resources: {limits: {memory: 2Gi}}

role-cronjob:
  - cronjob_role:
      vault_product: openbao
      vault_snapshot_name: eu
      vault_snapshot_kubernetes_namespace: 2024
      vault_snapshot_kubernetes_python_image: mirror.example.com/python:3.13
      vault_snapshot_kubernetes_schedule: "5 * * * *"
      vault_snapshot_kubernetes_deadline: 15m
      vault_snapshot_kubernetes_ca_configmap: vault-ca
      vault_snapshot_kubernetes_claim: state
      vault_snapshot_first_byte_timeout: 5m
      vault_snapshot_seal_key_id: schlüssel
      vault_snapshot_vault: {url: "https://vault-active.vault.svc:8200", auth_method: kubernetes, role_id: snapshot}
      vault_snapshot_destinations: s3://backups/prod
