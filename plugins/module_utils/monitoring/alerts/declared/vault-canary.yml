---
# Alerts for the vault_canary role. The node_exporter target of a canary host needs the same `cluster` label as the
# targets of the Vault cluster that the host probes.
name: vault-canary
interval: 10s
rules:
  # The canary retries during a leader election, so the alert needs no `for`. The step is not a label, because
  # another failing step would resolve the alert and fire a new one.
  - alert: VaultRequestsFailing
    expr: max by (cluster, instance, vault) (vault_canary_step_failed) == 1
    keep_firing_for: 5m
    labels: {severity: critical}
    annotations:
      summary: Vault {{ $labels.vault }} fails the requests of the canary on {{ $labels.instance }}.
      description: >-
        The step {{ range printf "vault_canary_step_failed{cluster=%q,instance=%q,vault=%q} == 1"
        $labels.cluster $labels.instance $labels.vault | query }}{{ .Labels.step }} {{ end }}failed or timed out.
        Applications are probably affected too, even if sys/health reports no problem.
    per: [vault]

  # The terms find an old result, a result that has disappeared, a cluster without a canary, a cluster whose canaries
  # are all on its stopped site, and no canary at all.
  - alert: VaultCanarySilent
    runbook: vault-requests-failing
    expr: >-
      (
      abs(time() - (
      max by (cluster, instance, vault) (vault_canary_last_run_timestamp_seconds)
      or on (cluster, vault) max by (cluster, vault) (last_over_time(vault_canary_last_run_timestamp_seconds[1h]))
      )) > $threshold
      or (
      group by (cluster) (up{job="vault"}) unless on (cluster) last_over_time(vault_canary_last_run_timestamp_seconds[1h])
      or group by (cluster) (vault_canary_standby) unless on (cluster) vault_canary_step_failed
      or on () absent_over_time(vault_canary_last_run_timestamp_seconds[1h])
      )
      )
      and on () $has_scraped
    for: 2m
    keep_firing_for: 30s
    labels: {severity: critical}
    annotations:
      summary: The Vault canary{{ with $labels.instance }} on {{ . }}{{ end }} reports no current result.
      description: >-
        The canary{{ with or $labels.vault $labels.cluster }} of {{ . }}{{ end }} has stopped or has never
        reported. VaultRequestsFailing cannot detect a new failure without it.
    threshold: {type: number, default: 180, meaning: seconds since the last run}
    per: [vault]
    needs: a canary with the cluster label of each Vault cluster
    unmet_if: up{job="vault"} unless on (cluster) vault_canary_last_run_timestamp_seconds

  - alert: VaultAuditLogNotDelivered
    expr: max by (cluster, vault) (vault_canary_audit_delivered) == 0
    keep_firing_for: 2m
    labels: {severity: critical}
    annotations:
      summary: No log backend receives the audit log of {{ $labels.vault }}.
      description: If the nodes are lost now, no record shows which access was withdrawn since the last snapshot.
    per: [vault]

  - alert: VaultAuditLogNotRedundant
    runbook: vault-audit-log-not-delivered
    expr: sum by (cluster, vault) (max by (cluster, vault, backend) (vault_canary_audit_delivered)) == 1
    keep_firing_for: 2m
    labels: {severity: warning}
    annotations:
      summary: Only one log backend receives the audit log of {{ $labels.vault }}.
      description: A review of the lost window repeats a withdrawal only if two backends or a node's own file have it.
    per: [vault]
    needs: two log backends for the audit log
    unmet_if: count by (cluster, vault) (group by (cluster, vault, backend) (vault_canary_audit_delivered)) == 1

  - alert: VaultAuditLogRaw
    expr: vault_canary_audit_log_raw == 1
    keep_firing_for: 2m
    labels: {severity: critical}
    annotations:
      summary: The audit log of {{ $labels.vault }} in {{ $labels.backend }} contains secrets in clear text.
      description: An audit device has log_raw=true. Every reader of that backend can read tokens and secrets.
    per: [vault, backend]
