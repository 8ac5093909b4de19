# Tests for promtool: each alert fires with the expected annotations, and not too early.
rule_files: [../../../roles/vault_snapshot/files/vault-snapshot.rules.yml]
evaluation_interval: 5m

tests:
  - name: Every backup succeeds, the leader changes from vault-1 to vault-2, and the standbys skip the run
    interval: 1m
    input_series:
      - series: vault_snapshot_last_success_timestamp_seconds{instance="vault-1"}
        values: 0x3600
      - series: vault_snapshot_last_success_timestamp_seconds{instance="vault-2"}
        values: _x1440 86400x1439 172800x1440
      - series: vault_snapshot_last_run_timestamp_seconds{instance="vault-1"}
        values: 0x1439 86400x1439 172800x1440
      - series: vault_snapshot_last_run_timestamp_seconds{instance="vault-2"}
        values: 0x1439 86400x1439 172800x1440
      - series: vault_snapshot_last_run_result{instance="vault-1", result="skipped"}
        values: 1x3600
      - series: vault_snapshot_last_run_result{instance="vault-2", result="success"}
        values: 1x3600
      - series: vault_snapshot_destination_success{instance="vault-2", destination="s3://backups/vault"}
        values: 1x3600
    alert_rule_test:
      - {eval_time: 23h, alertname: VaultSnapshotStale}
      - {eval_time: 48h, alertname: VaultSnapshotStale}
      - {eval_time: 48h, alertname: VaultSnapshotFailed}
      - {eval_time: 48h, alertname: VaultSnapshotDestinationFailed}
      - {eval_time: 48h, alertname: VaultSnapshotShrinking}
      - {eval_time: 48h, alertname: VaultSnapshotMetricsMissing}

  - name: No run has succeeded for more than 26 hours on any node
    interval: 1m
    input_series:
      - series: vault_snapshot_last_success_timestamp_seconds{instance="vault-1"}
        values: 0x3600
      - series: vault_snapshot_last_success_timestamp_seconds{instance="vault-2"}
        values: 3600x3600
      - series: vault_snapshot_last_run_timestamp_seconds{instance="vault-1"}
        values: 0+600x3600
    alert_rule_test:
      - {eval_time: 27h, alertname: VaultSnapshotStale}
      - {eval_time: 27h5m, alertname: VaultSnapshotStale}
      - eval_time: 27h15m
        alertname: VaultSnapshotStale
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: The last valid Vault snapshot is too old.
              description: >-
                The last run that stored a verified snapshot in every required destination was
                1d 2h 15m 0s ago. If the cluster is lost, all changes since then are lost.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-snapshot-failed.md
      - {eval_time: 27h15m, alertname: VaultSnapshotMetricsMissing}

  - name: Only one of two clusters has successful backups
    interval: 1m
    input_series:
      - series: vault_snapshot_last_success_timestamp_seconds{instance="a-1", cluster="a"}
        values: 0+60x3600
      - series: vault_snapshot_last_success_timestamp_seconds{instance="b-1", cluster="b"}
        values: 0x3600
    alert_rule_test:
      - eval_time: 30h
        alertname: VaultSnapshotStale
        exp_alerts:
          - exp_labels: {severity: critical, cluster: b}
            exp_annotations:
              summary: The last valid Vault snapshot of the cluster b is too old.
              description: >-
                The last run that stored a verified snapshot in every required destination was
                1d 6h 0m 0s ago. If the cluster is lost, all changes since then are lost.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-snapshot-failed.md

  - name: The run on the leader failed, and one of its destinations too
    interval: 1m
    input_series:
      - series: vault_snapshot_last_run_result{instance="vault-1", result="failed"}
        values: 0x5 1x10 0x10
      - series: vault_snapshot_destination_success{instance="vault-1", destination="s3://backups/vault"}
        values: 1x5 0x10 1x10
    alert_rule_test:
      - {eval_time: 5m, alertname: VaultSnapshotFailed}
      - eval_time: 10m
        alertname: VaultSnapshotFailed
        exp_alerts:
          - exp_labels: {severity: warning, instance: vault-1, result: failed}
            exp_annotations:
              summary: The last run of the Vault snapshot agent on vault-1 failed.
              description: >-
                The reason is in the journal of custodes-snapshot.service on vault-1. Older snapshots are kept.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-snapshot-failed.md
      - {eval_time: 10m, alertname: VaultSnapshotDestinationFailed}
      - {eval_time: 25m, alertname: VaultSnapshotFailed}

  - name: The run succeeded, but its state directory is read-only
    interval: 1m
    input_series:
      - {series: 'vault_snapshot_last_run_result{instance="vault-1", result="failed"}', values: 0x25}
      - {series: 'vault_snapshot_state_unwritable{instance="vault-1"}', values: 0x5 1x10 0x10}
    alert_rule_test:
      - eval_time: 10m
        alertname: VaultSnapshotFailed
        exp_alerts:
          - exp_labels: {severity: warning, instance: vault-1}
            exp_annotations:
              summary: The last run of the Vault snapshot agent on vault-1 could not save its state.
              description: >-
                The reason is in the journal of custodes-snapshot.service on vault-1. Older snapshots are kept.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-snapshot-failed.md
      - {eval_time: 25m, alertname: VaultSnapshotFailed}

  - name: The run succeeded, but an optional destination has no snapshot
    interval: 1m
    input_series:
      - series: vault_snapshot_last_run_result{instance="vault-1", result="failed"}
        values: 0x20
      - series: vault_snapshot_destination_success{instance="vault-1", destination="/var/backups/vault"}
        values: 1x20
      - series: vault_snapshot_destination_success{instance="vault-1", destination="s3://backups/vault"}
        values: 0x20
    alert_rule_test:
      - eval_time: 10m
        alertname: VaultSnapshotDestinationFailed
        exp_alerts:
          - exp_labels: {severity: warning, instance: vault-1, destination: "s3://backups/vault"}
            exp_annotations:
              summary: Vault snapshots are not being stored in s3://backups/vault.
              description: >-
                The last run on vault-1 stored its snapshot in the required destinations, but not in
                s3://backups/vault.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-snapshot-failed.md

  - name: A reinitialized Vault has an almost empty snapshot
    interval: 1m
    input_series:
      - series: vault_snapshot_last_run_result{instance="vault-1", result="flagged"}
        values: 0x5 1x10
    alert_rule_test:
      - {eval_time: 5m, alertname: VaultSnapshotShrinking}
      - eval_time: 10m
        alertname: VaultSnapshotShrinking
        exp_alerts:
          - exp_labels: {severity: critical, instance: vault-1, result: flagged}
            exp_annotations:
              summary: The last Vault snapshot on vault-1 has much less data than the previous one.
              description: >-
                The snapshot was stored, but its Raft index is lower than before or too many keys are missing. Check
                whether this Vault was initialized again, or restored from an old snapshot. No old snapshot is deleted
                until an operator accepts the new one.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-snapshot-shrinking.md

  - name: No node exports metrics
    interval: 1m
    input_series: [{series: 'up{job="node"}', values: 1x70}]
    alert_rule_test:
      - {eval_time: 55m, alertname: VaultSnapshotMetricsMissing}
      - eval_time: 65m
        alertname: VaultSnapshotMetricsMissing
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: Vault snapshot metrics are missing.
              description: >-
                No host reports a successful snapshot. Either no run has ever succeeded, or node_exporter does not read
                the metrics file.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-snapshot-failed.md

  - name: The timer of one node is stopped
    interval: 1m
    input_series:
      - series: vault_snapshot_last_success_timestamp_seconds{instance="vault-1"}
        values: 0+600x3600
      - series: vault_snapshot_last_run_timestamp_seconds{instance="vault-1"}
        values: 0+600x3600
      - series: vault_snapshot_last_run_timestamp_seconds{instance="vault-2"}
        values: 0x3600
    alert_rule_test:
      - eval_time: 28h
        alertname: VaultSnapshotMetricsMissing
        exp_alerts:
          - exp_labels: {severity: critical, instance: vault-2}
            exp_annotations:
              summary: The Vault snapshot timer has not run on vault-2.
              description: >-
                custodes-snapshot.timer on vault-2 has not started a run for 1d 4h 0m 0s. If that node becomes
                the leader, no snapshot is taken.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-snapshot-failed.md

  - name: One of two clusters has never reported a snapshot
    interval: 1m
    input_series:
      - {series: 'up{job="vault", instance="a", cluster="prod"}', values: '1x70'}
      - {series: 'up{job="vault", instance="a", cluster="dr"}', values: '1x70'}
      - {series: 'vault_snapshot_last_success_timestamp_seconds{cluster="prod"}', values: '0x70'}
    promql_expr_test:
      - eval_time: 65m
        expr: group by (cluster) (ALERTS{alertname="VaultSnapshotMetricsMissing", alertstate="firing"})
        exp_samples:
          - {labels: '{cluster="dr"}', value: 1}

  - name: Prometheus stores no samples
    interval: 1m
    input_series:
      - {series: 'up{job="node", instance="a"}', values: '1x5'}
      - {series: 'vault_snapshot_last_success_timestamp_seconds', values: '0x5'}
    promql_expr_test:
      - eval_time: 2h
        expr: group by (cluster) (count_over_time(ALERTS{alertname="VaultSnapshotMetricsMissing", alertstate="firing"}[1d]))

  - name: The node that took the last snapshot is replaced
    interval: 1m
    input_series:
      - {series: 'vault_snapshot_last_success_timestamp_seconds{instance="leader"}', values: '0x5 stale'}
      - {series: 'vault_snapshot_last_success_timestamp_seconds{instance="former-leader"}', values: '-900000x150'}
    promql_expr_test:
      - eval_time: 2h
        expr: group by (cluster) (count_over_time(ALERTS{alertname="VaultSnapshotStale", alertstate="firing"}[1d]))

  - name: Each cluster has its own objective or none, and a standby's objective counts
    interval: 1m
    input_series:
      - {series: 'vault_snapshot_last_success_timestamp_seconds{cluster="short", instance="leader"}', values: '0x1700'}
      - {series: 'vault_snapshot_rpo_seconds{cluster="short", instance="standby"}', values: '1800x1700'}
      - {series: 'vault_snapshot_rpo_seconds{cluster="short", instance="leader"}', values: '7200x1700'}
      - {series: 'vault_snapshot_last_success_timestamp_seconds{cluster="short", vault="nightly"}', values: '0x1700'}
      - {series: 'vault_snapshot_last_success_timestamp_seconds{cluster="long"}', values: '0x1700'}
      - {series: 'vault_snapshot_rpo_seconds{cluster="long"}', values: '172800x1700'}
    promql_expr_test:
      - {eval_time: 30m, expr: 'ALERTS{alertname="VaultSnapshotStale"}'}
      - eval_time: 45m
        expr: &stale group by (cluster, vault) (ALERTS{alertname="VaultSnapshotStale", alertstate="firing"})
        exp_samples: &short
          - {labels: '{cluster="short"}', value: 1}
      - {eval_time: 26h, expr: *stale, exp_samples: *short}
      - eval_time: 27h
        expr: *stale
        exp_samples:
          - {labels: '{cluster="short"}', value: 1}
          - {labels: '{cluster="short", vault="nightly"}', value: 1}

  - name: The objective is met while the leader is replaced and an optional destination fails
    interval: 15m
    input_series:
      - {series: 'vault_snapshot_last_success_timestamp_seconds{instance="a"}', values: '0+900x3 stale'}
      - {series: 'vault_snapshot_rpo_seconds{instance="a"}', values: '1800x3 stale'}
      - {series: 'vault_snapshot_last_success_timestamp_seconds{instance="b"}', values: '-90000x4 4500+900x8'}
      - {series: 'vault_snapshot_rpo_seconds{instance="b"}', values: '1800x13'}
      - {series: 'vault_snapshot_destination_success{instance="b", destination="optional"}', values: '0x13'}
    promql_expr_test:
      - {eval_time: 3h, expr: 'count_over_time(ALERTS{alertname="VaultSnapshotStale"}[1d])'}

  - name: The standby site is current, outdated, lost, without a copy, or also active
    interval: 1m
    input_series:
      - {series: 'vault_site_active{cluster="current",instance="a1"}', values: 1x40}
      - {series: 'vault_site_copy_timestamp_seconds{cluster="current",instance="b1"}', values: 0+60x40}
      - {series: 'vault_site_copy_max_age_seconds{cluster="current",instance="b1"}', values: 1800x40}
      - {series: 'vault_site_copy_timestamp_seconds{cluster="current",instance="b2"}', values: 0x40}
      - {series: 'vault_site_copy_max_age_seconds{cluster="current",instance="b2"}', values: 1800x40}
      - {series: 'vault_site_active{cluster="outdated",instance="a1"}', values: 1x40}
      - {series: 'vault_site_copy_timestamp_seconds{cluster="outdated",instance="b1"}', values: 0x40}
      - {series: 'vault_site_copy_max_age_seconds{cluster="outdated",instance="b1"}', values: 1800x40}
      - {series: 'vault_site_active{cluster="lost",instance="a1"}', values: 1x40}
      - {series: 'vault_site_copy_timestamp_seconds{cluster="lost",instance="b1"}', values: 0x4 stale}
      - {series: 'vault_site_copy_max_age_seconds{cluster="lost",instance="b1"}', values: 1800x4 stale}
      - {series: 'vault_site_active{cluster="empty",instance="b1"}', values: 0x40}
      - {series: 'vault_site_copy_max_age_seconds{cluster="empty",instance="b1"}', values: 1800x40}
      - {series: 'vault_site_active{cluster="split",instance="a1"}', values: 1x40}
      - {series: 'vault_site_active{cluster="split",instance="b1"}', values: 1x40}
      - {series: 'vault_snapshot_last_run_timestamp_seconds{cluster="single",instance="a1"}', values: 0x40}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="VaultStandbySiteLagging",alertstate="firing"})
        eval_time: 29m
        exp_samples:
          - {labels: '{cluster="lost"}', value: 1}
          - {labels: '{cluster="empty"}', value: 1}
          - {labels: '{cluster="split"}', value: 1}
      - expr: count by (cluster) (ALERTS{alertname="VaultStandbySiteLagging",alertstate="firing",cluster=~"current|outdated"})
        eval_time: 40m
        exp_samples: [{labels: '{cluster="outdated"}', value: 1}]

  - name: An issuer pages if Vault will refuse a role, or if the issuer itself expires
    interval: 1m
    input_series:
      - {series: 'vault_pki_issuer_usable_until_timestamp_seconds{issuer="fine",behavior="err"}', values: 3000000x10}
      - {series: 'vault_pki_issuer_usable_until_timestamp_seconds{issuer="soon",behavior="err"}', values: 2000000x10}
      - {series: 'vault_pki_issuer_usable_until_timestamp_seconds{issuer="refuses",behavior="err"}', values: 0x10}
      - {series: 'vault_pki_issuer_expiry_timestamp_seconds{issuer="refuses",behavior="err"}', values: 500000x10}
      - {series: 'vault_pki_issuer_usable_until_timestamp_seconds{issuer="shortens",behavior="truncate"}', values: 0x10}
      - {series: 'vault_pki_issuer_expiry_timestamp_seconds{issuer="shortens",behavior="truncate"}', values: 2000000x10}
      - {series: 'vault_pki_issuer_usable_until_timestamp_seconds{issuer="ends",behavior="permit"}', values: 0x10}
      - {series: 'vault_pki_issuer_expiry_timestamp_seconds{issuer="ends",behavior="permit"}', values: 500000x10}
    promql_expr_test:
      - expr: count by (issuer, severity) (ALERTS{alertname="VaultPkiIssuerExpiring",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{issuer="soon",severity="warning"}', value: 1}
          - {labels: '{issuer="refuses",severity="warning"}', value: 1}
          - {labels: '{issuer="refuses",severity="critical"}', value: 1}
          - {labels: '{issuer="shortens",severity="warning"}', value: 1}
          - {labels: '{issuer="ends",severity="warning"}', value: 1}
          - {labels: '{issuer="ends",severity="critical"}', value: 1}

  - name: The next update of a CRL passes between two backups
    interval: 1m
    input_series:
      - {series: 'vault_pki_crl_next_update_timestamp_seconds{mount="rebuilt/",issuer="ca"}', values: 60x10}
      - {series: 'vault_pki_crl_overdue{mount="rebuilt/",issuer="ca"}', values: 0x10}
      - {series: 'vault_pki_crl_next_update_timestamp_seconds{mount="yearly/",issuer="ca"}', values: 9000000x10}
      - {series: 'vault_pki_crl_overdue{mount="yearly/",issuer="ca"}', values: 1x10}
      - {series: 'vault_pki_crl_next_update_timestamp_seconds{mount="pki/",issuer="ca"}', values: 60x10}
      - {series: 'vault_pki_crl_overdue{mount="pki/",issuer="ca"}', values: 1x10}
    alert_rule_test:
      - eval_time: 5m
        alertname: VaultPkiCrlExpiring
        exp_alerts:
          - exp_labels: {severity: warning, mount: pki/, issuer: ca}
            exp_annotations:
              summary: The CRL of the issuer ca of pki/ has expired or is missing.
              description: Vault also serves an expired CRL. A client that checks it rejects every certificate of this issuer.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-pki-crl-expiring.md

  - name: A new path floods on a new leader at 30 h, beside a steady one. A third leader sees it revoked at 40 h, and fails at 45 h
    interval: 5m
    input_series:
      - {series: 'vault_snapshot_taken_timestamp_seconds{instance="a"}', values: 0+300x359 107700x240}
      - {series: 'vault_snapshot_leases{instance="a", lease_path="other"}', values: 0x600}
      - {series: 'vault_snapshot_leases{instance="a", lease_path="auth/jwt"}', values: 200000x600}
      - {series: 'vault_snapshot_taken_timestamp_seconds{instance="b"}', values: _x360 108000x240}
      - {series: 'vault_snapshot_leases{instance="b", lease_path="auth/jwt"}', values: _x360 200000x240}
      - {series: 'vault_snapshot_leases{instance="b", lease_path="auth/approle"}', values: _x360 50000x240}
      - {series: 'vault_snapshot_taken_timestamp_seconds{instance="c"}', values: _x480 144000x60}
      - {series: 'vault_snapshot_leases{instance="c", lease_path="auth/jwt"}', values: _x480 200000x60}
    promql_expr_test:
      - eval_time: 10m
        expr: count by (lease_path) (ALERTS{alertname="VaultLeasesGrowing"})
        exp_samples: []
      - eval_time: 29h
        expr: count by (lease_path) (ALERTS{alertname="VaultLeasesGrowing"})
        exp_samples: []
      - eval_time: 39h
        expr: count by (lease_path) (ALERTS{alertname="VaultLeasesGrowing"})
        exp_samples: [{labels: '{lease_path="auth/approle"}', value: 1}]
      - eval_time: 42h
        expr: count by (lease_path) (ALERTS{alertname="VaultLeasesGrowing"})
        exp_samples: []
      - eval_time: 48h
        expr: count by (lease_path) (ALERTS{alertname="VaultLeasesGrowing"})
        exp_samples: []

  - name: The leader finds a disabled audit device at 1 h, and is lost at 2 h. The next one reports it at 4 h, and sees it back at 5 h
    interval: 5m
    input_series:
      - {series: 'vault_snapshot_taken_timestamp_seconds{instance="a", vault="prod"}', values: 0x11 3600x11 stale}
      - {series: 'vault_snapshot_audit_devices_disabled{instance="a", vault="prod"}', values: 0x11 1x11 stale}
      - {series: 'vault_snapshot_taken_timestamp_seconds{instance="b", vault="prod"}', values: -3600x47 14400x11 18000x12}
      - {series: 'vault_snapshot_audit_devices_disabled{instance="b", vault="prod"}', values: 0x47 1x11 0x12}
      - {series: 'vault_snapshot_taken_timestamp_seconds{instance="a", vault="test"}', values: 0+300x72}
      - {series: 'vault_snapshot_audit_devices_disabled{instance="a", vault="test"}', values: 0x72}
    alert_rule_test:
      - {eval_time: 55m, alertname: VaultAuditDeviceDisabled}
      - eval_time: 1h
        alertname: VaultAuditDeviceDisabled
        exp_alerts: &audit_device_disabled
          - exp_labels: {severity: critical, vault: prod}
            exp_annotations:
              summary: An audit device of Vault cluster prod was disabled.
              description: >-
                A device is missing or was enabled again, or the devices have changed and the backup cannot check them. If no one
                can explain the change, assume an intruder. The details are in the journal of custodes-snapshot.service on the leader.
              runbook_url: https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts/vault-audit-device-disabled.md
      - {eval_time: 3h, alertname: VaultAuditDeviceDisabled, exp_alerts: *audit_device_disabled}
      - {eval_time: 4h30m, alertname: VaultAuditDeviceDisabled, exp_alerts: *audit_device_disabled}
      - {eval_time: 5h15m, alertname: VaultAuditDeviceDisabled}
