# Tests for promtool: the cases of the log archive that lab/situations.yml does not have.
rule_files: [../../../roles/vault_snapshot/files/vault-snapshot.rules.yml]
evaluation_interval: 10s

tests:
  - name: With one scrape a minute, only the clusters with a fault fire an alert
    interval: 1m
    input_series:
      - {series: 'vault_snapshot_rpo_seconds{vault="no-archive"}', values: 1800x10}
      - {series: 'vault_snapshot_log_rpo_seconds{vault="turned-off"}', values: 10 stale}
      - {series: 'vault_snapshot_log_rpo_seconds{vault="no-shipper"}', values: 10x10}
      - {series: 'vault_snapshot_log_rpo_seconds{vault="two"}', values: 10x10}
      - {series: 'vault_snapshot_log_complete_until_timestamp_seconds{vault="two", destination="good"}', values: -5+60x10}
      - {series: 'vault_snapshot_log_complete_until_timestamp_seconds{vault="two", destination="bad"}', values: 0x10}
      - {series: 'vault_snapshot_log_last_proof_timestamp_seconds{vault="two", destination="good"}', values: 0x10}
      - {series: 'vault_snapshot_log_last_proof_timestamp_seconds{vault="two", destination="bad"}', values: -100000x10}
    promql_expr_test:
      - eval_time: 9m50s
        expr: >-
          group by (alertname, vault, destination)
          (max_over_time(ALERTS{alertname=~"VaultLogArchiveLagging|VaultLogArchiveUntrusted", alertstate="firing"}[1h]))
        exp_samples:
          - {labels: '{alertname="VaultLogArchiveLagging", vault="no-shipper"}', value: 1}
          - {labels: '{alertname="VaultLogArchiveLagging", vault="two", destination="bad"}', value: 1}
          - {labels: '{alertname="VaultLogArchiveUntrusted", vault="two", destination="bad"}', value: 1}
