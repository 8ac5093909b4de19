---
# Alerts for the vault_snapshot role. They assume at least one run a day. If one Prometheus server monitors several Vault
# clusters, add a `cluster` label to their targets. The alerts evaluate all nodes of a cluster together, because only
# the leader takes snapshots.
name: vault-snapshot
rules:
  # The node that took the last snapshot may be down or replaced, so the rule includes its last value while any agent reports.
  - record: security:vault_snapshot_success:timestamp_seconds
    expr: >-
      max by (cluster, vault) (last_over_time(vault_snapshot_last_success_timestamp_seconds[26h]))
      and on (cluster, vault) (last_over_time(vault_snapshot_last_success_timestamp_seconds[10m])
      or last_over_time(vault_snapshot_last_run_timestamp_seconds[10m]))
    labels: {}

  # If the agents of a cluster export an objective (vault_rpo), the shortest one is the threshold.
  - alert: VaultSnapshotStale
    runbook: vault-snapshot-failed
    expr: >-
      time() - security:vault_snapshot_success:timestamp_seconds > $threshold
      unless on (cluster, vault) last_over_time(vault_snapshot_rpo_seconds[10m])
      or time() - security:vault_snapshot_success:timestamp_seconds
      > on (cluster, vault) min by (cluster, vault) (last_over_time(vault_snapshot_rpo_seconds[10m]))
    for: 10m
    labels: {severity: critical}
    annotations:
      summary: The last valid Vault snapshot{{ with or $labels.vault $labels.cluster }} of the cluster {{ . }}{{ end }} is too old.
      description: >-
        The last run that stored a verified snapshot in every required destination was
        {{ $value | humanizeDuration }} ago. If the cluster is lost, all changes since then are lost.
    threshold: {type: duration, default: 26h, meaning: age}
    expr_if_overridden: time() - security:vault_snapshot_success:timestamp_seconds > $threshold
    per: [vault]
    watches: vault_snapshot
    pods:
      with_cronjobs:
        for: 30s
        terms:
          - group by (namespace, cronjob, reason) ($firing_without_state)
        annotations_by_label:
          cronjob:
            summary: The backup CronJob {{ $labels.namespace }}/{{ $labels.cronjob }} is {{ $labels.reason }}.
            description: If Vault is lost, all changes since the last successful Job are lost.
      # A stuck Job blocks the next ones, so its CronJob becomes overdue.
      each_cronjob:
        terms:
          - label_replace(max by (namespace, cronjob) (absent(kube_cronjob_created$cronjob) and on () $state), "reason", "deleted", "", "")
          - label_replace(max by (namespace, cronjob) (kube_cronjob_spec_suspend$cronjob == 1), "reason", "suspended", "", "")
          - label_replace(max by (namespace, cronjob)
            (time() - (kube_cronjob_status_last_successful_time$cronjob or kube_cronjob_created$cronjob) > $threshold), "reason", "overdue", "", "")
      # The agents on hosts keep their longer `for`.
      cronjobs_and_hosts:
        separate_rule: true

  - alert: VaultSnapshotFailed
    expr: vault_snapshot_last_run_result{result="failed"} == 1 or on (cluster, instance, vault) vault_snapshot_state_unwritable == 1
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: The last run of the Vault snapshot agent on {{ $labels.instance }} {{ if $labels.result }}failed{{ else }}could not save its state{{ end }}.
      description: >-
        The reason is in the journal of custodes-snapshot.service on {{ $labels.instance }}. Older snapshots are
        kept.

  - alert: VaultSnapshotDestinationFailed
    runbook: vault-snapshot-failed
    expr: >-
      vault_snapshot_destination_success == 0
      unless on (cluster, instance, vault) vault_snapshot_last_run_result{result="failed"} == 1
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: Vault snapshots are not being stored in {{ $labels.destination }}.
      description: >-
        The last run on {{ $labels.instance }} stored its snapshot in the required destinations, but not in
        {{ $labels.destination }}.
    per: [destination]

  - alert: VaultSnapshotShrinking
    expr: vault_snapshot_last_run_result{result="flagged"} == 1
    keep_firing_for: 1m
    labels: {severity: critical}
    annotations:
      summary: The last Vault snapshot on {{ $labels.instance }} has much less data than the previous one.
      description: >-
        The snapshot was stored, but its Raft index is lower than before or too many keys are missing. Check whether
        this Vault was initialized again, or restored from an old snapshot. No old snapshot is deleted until an
        operator accepts the new one.

  # Only the host with the newest snapshot counts. Its last values stay, so that the loss of that host does not resolve the alert.
  # A device that is already enabled again is reported by one run only.
  - alert: VaultAuditDeviceDisabled
    expr: >-
      max by (cluster, vault) (last_over_time(vault_snapshot_audit_devices_disabled[26h])
      and on (cluster, vault, instance) last_over_time(vault_snapshot_taken_timestamp_seconds[26h]) == on (cluster, vault) group_left ()
      max by (cluster, vault) (last_over_time(vault_snapshot_taken_timestamp_seconds[26h]) < time() + 300)) > 0
    keep_firing_for: 5m
    labels: {severity: critical}
    annotations:
      summary: An audit device of Vault{{ with or $labels.vault $labels.cluster }} cluster {{ . }}{{ end }} was disabled.
      description: >-
        A device is missing or was enabled again, or the devices have changed and the backup cannot check them. If no one
        can explain the change, assume an intruder. The details are in the journal of custodes-snapshot.service on the leader.
    per: [vault]

  # One cluster's snapshots must not hide that another cluster has none. A Prometheus that stores no samples must not fire the alert.
  - alert: VaultSnapshotMetricsMissing
    runbook: vault-snapshot-failed
    expr:
      - absent(security:vault_snapshot_success:timestamp_seconds) and on () $has_scraped
      - count by (cluster) (up{job=~"vault|vault-health"}) and on () count(count by (cluster) (up{job=~"vault|vault-health"})) > 1
        unless on (cluster) security:vault_snapshot_success:timestamp_seconds
      - &timer_stopped time() - vault_snapshot_last_run_timestamp_seconds > $threshold
    for: 1h
    keep_firing_for: 1m
    labels: {severity: critical}
    annotations:
      summary: >-
        {{ with $labels.instance }}The Vault snapshot timer has not run on {{ . }}.{{ else }}Vault snapshot
        metrics are missing{{ with $labels.cluster }} for the cluster {{ . }}{{ end }}.{{ end }}
      description: >-
        {{ with $labels.instance }}custodes-snapshot.timer on {{ . }} has not started a run for {{ $value | humanizeDuration }}.
        If that node becomes the leader, no snapshot is taken.{{ else }}No host reports a successful snapshot.
        Either no run has ever succeeded, or node_exporter does not read the metrics file.{{ if $labels.cluster }} The node_exporter
        targets of the Vault hosts need the same cluster label as the Vault targets.{{ end }}{{ end }}
    threshold: {type: duration, default: 26h, meaning: age}
    needs: backups with the cluster label of each Vault cluster
    unmet_if: >-
      up{job=~"vault|vault-health"} and on () count(count by (cluster) (up{job=~"vault|vault-health"})) > 1
      unless on (cluster) vault_snapshot_last_run_timestamp_seconds
    pods:
      with_cronjobs:
        terms:
          - label_replace(absent(group($state)), "exporter", "kube-state-metrics", "", "") and on () $has_scraped
        annotations_by_label:
          exporter: {description: kube-state-metrics does not report the backup CronJob.}
      only_cronjobs:
        expr: *timer_stopped

  # Only hosts with a log archive export these series. The lag counts until the scrape, so the scrape interval does not add to it.
  # A dead service leaves its last values in the file. If no node ships, there is only the objective.
  # A time in the future would hide any lag.
  - alert: VaultLogArchiveLagging
    expr: >-
      min by (cluster, vault, destination)
      (abs(timestamp(vault_snapshot_log_complete_until_timestamp_seconds) - vault_snapshot_log_complete_until_timestamp_seconds))
      > on (cluster, vault) group_left () min by (cluster, vault) (vault_snapshot_log_rpo_seconds)
      or group by (cluster, vault) (vault_snapshot_log_rpo_seconds)
      unless on (cluster, vault) vault_snapshot_log_complete_until_timestamp_seconds
    for: 1m
    keep_firing_for: 2m
    labels: {severity: warning}
    annotations:
      summary: The log archive of Vault{{ with or $labels.vault $labels.cluster }} cluster {{ . }}{{ end }} misses its objective.
      description: >-
        {{ with $labels.destination }}The newest writes are not known to be in {{ . }}.{{ else }}No node archives the Raft log.{{ end }}
        Check custodes-raft-log.service on the leader.
    per: [destination, vault]

  # The archive proves itself daily.
  - alert: VaultLogArchiveUntrusted
    runbook: vault-log-archive-lagging
    expr: >-
      min by (cluster, vault, destination) (vault_snapshot_log_trusted) == 0
      or time() - max by (cluster, vault, destination) (vault_snapshot_log_last_proof_timestamp_seconds) > $threshold
    for: 1m
    keep_firing_for: 2m
    labels: {severity: warning}
    annotations:
      summary: The log archive in {{ $labels.destination }} has failed its proof, or has no recent one.
      description: >-
        A recovery may get only the data of the last snapshot. The reason is in the journal of custodes-raft-log.service on the leader.
    threshold: {type: duration, default: 26h, meaning: age of the last proof}
    per: [destination]

  # Each node exports this series, so a standby is reported before it leads. A dead service leaves its last value.
  - alert: VaultLogArchiveNodeUnready
    runbook: vault-log-archive-lagging
    expr: abs(timestamp(vault_snapshot_log_readable_timestamp_seconds) - vault_snapshot_log_readable_timestamp_seconds) > 60
    for: 3m
    keep_firing_for: 2m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} cannot archive the Raft log of Vault."
      description: >-
        While this node leads, a recovery gets only the data of the last snapshot. The reason is in its journal of custodes-raft-log.service.

  # Only hosts with a second site export vault_site_active. A failover uses the most advanced copy, so one current host is enough.
  # The `for` duration covers one failed run of the timer.
  - alert: VaultStandbySiteLagging
    expr: >-
      group by (cluster, vault) (last_over_time(vault_site_active[10m]))
      unless on (cluster, vault) time() - vault_site_copy_timestamp_seconds <= vault_site_copy_max_age_seconds
    for: 80s
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: The standby site of Vault{{ with or $labels.vault $labels.cluster }} cluster {{ . }}{{ end }} lags or is unavailable.
      description: >-
        No host of the standby site reports a current copy of the data. A failover would lose more data than planned, or
        is impossible. The reason is in the journal of custodes-standby.service on these hosts.
    per: [vault]

  - alert: VaultEscrowOutdated
    runbook: vault-kit-outdated
    expr: vault_snapshot_escrow_outdated == 1
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: The escrow snapshot of Vault{{ with or $labels.vault $labels.cluster }} cluster {{ . }}{{ end }} is outdated.
      description: >-
        It is lost or archived, or the root key or the recovery keys have changed. If the seal key is lost, today's key shares
        may not recover the newest snapshot. The details are in the journal of custodes-snapshot.service on {{ $labels.instance }}.
    per: [vault]

  - alert: VaultKitOutdated
    expr: vault_snapshot_kit_outdated == 1
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: The recovery kit of Vault{{ with or $labels.vault $labels.cluster }} cluster {{ . }}{{ end }} is outdated.
      description: >-
        The version or the nodes have changed since the kit was written, or a saved program or the kit's record is lost. Run
        protect_vault. The details are in the journal of custodes-snapshot.service on {{ $labels.instance }}.
    per: [vault]

  - alert: VaultBucketAtRisk
    expr: vault_snapshot_bucket_at_risk == 1
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: The settings of a bucket endanger the backups of Vault{{ with or $labels.vault $labels.cluster }} cluster {{ . }}{{ end }}.
      description: >-
        A rule deletes or archives objects that a recovery needs, the bucket grows without limit or has lost its lock, or
        the agent cannot read its settings.
        The details are in the journal of custodes-snapshot.service on {{ $labels.instance }}.
    per: [vault]

  - alert: VaultRestoreTestFailed
    expr: vault_snapshot_restore_result{result="passed"} == 0
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: The restore test of the newest Vault snapshot failed on {{ $labels.instance }}.
      description: >-
        A recovery from this snapshot may fail too. For the reason, run "custodes restore-test --last" on
        {{ $labels.instance }}.

  # The limit allows a weekly test.
  - alert: VaultRestoreTestStale
    runbook: vault-restore-test-failed
    expr: time() - last_over_time(vault_snapshot_last_restored_timestamp_seconds[10m]) > $threshold
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: No Vault snapshot has passed a restore test on {{ $labels.instance }} for more than eight days.
      description: >-
        Either the tests fail, or custodes-restore-test.timer does not start them. It is unknown whether the recent
        snapshots can be restored.
    threshold: {type: duration, default: 8d, meaning: age}

  # Only the newest test of a cluster counts. The threshold is the default of vault_recovery_rto.
  - alert: VaultRestoreTestSlow
    runbook: vault-leases-growing
    expr: >-
      max by (cluster) (vault_snapshot_last_restored_duration_seconds and vault_snapshot_last_restored_timestamp_seconds
      == on (cluster) group_left () max by (cluster) (last_over_time(vault_snapshot_last_restored_timestamp_seconds[26h]))) > $threshold
    keep_firing_for: 10m
    labels: {severity: warning}
    annotations:
      summary: A restore of Vault{{ with $labels.cluster }} cluster {{ . }}{{ end }} no longer fits the recovery time objective.
      description: The last restore test that passed took {{ $value | humanizeDuration }}.
    threshold: {type: duration, default: 15m, meaning: duration}

  # A former leader still exports the values of its last snapshot. This selects the host with the newest one.
  - record: security:vault_snapshot_newest:timestamp_seconds
    expr: >-
      vault_snapshot_taken_timestamp_seconds == on (cluster, vault) group_left ()
      max by (cluster, vault) (last_over_time(vault_snapshot_taken_timestamp_seconds[26h]) < time() + 300)
    labels: {}

  # An old snapshot must not become the baseline.
  - record: security:vault_leases:count
    expr: >-
      max by (cluster, vault, lease_path) (vault_snapshot_leases
      and on (cluster, vault, instance) security:vault_snapshot_newest:timestamp_seconds > time() - 26 * 3600)
    labels: {}

  # The same time of the previous day hides a daily cycle. A path without a series then had at most as many leases as the
  # smallest series. Without any sample of that time, the lowest value since then counts.
  - record: security:vault_leases:growth1d
    expr: >-
      security:vault_leases:count - security:vault_leases:count offset 1d
      or security:vault_leases:count - on (cluster, vault) group_left () min by (cluster, vault) (security:vault_leases:count offset 1d)
      or security:vault_leases:count - min_over_time(security:vault_leases:count[1d])
    labels: {}

  # keep_firing_for covers a daily snapshot that is later than the previous one.
  - alert: VaultLeasesGrowing
    expr: >-
      security:vault_leases:growth1d > $threshold
      and security:vault_leases:count > 1.2 * (security:vault_leases:count - security:vault_leases:growth1d)
    keep_firing_for: 1h
    labels: {severity: warning}
    annotations:
      summary: The leases of {{ $labels.lease_path }} are growing{{ with or $labels.vault $labels.cluster }} in the cluster {{ . }}{{ end }}.
      description: The path has gained {{ $value | humanize }} leases within a day. Too many leases exhaust Vault's memory and disk.
    threshold: {type: number, default: 10000, meaning: new leases}
    per: [vault, lease_path]

  # The threshold is the free space that a recovery requires. Only an agent on a node knows the free space.
  - alert: VaultDiskTooSmall
    runbook: vault-leases-growing
    expr: >-
      clamp_min(vault_snapshot_data_free_bytes - 48 * 1024 * 1024, 0) / on (cluster, vault) group_left () max by (cluster, vault)
      (vault_snapshot_database_bytes and security:vault_snapshot_newest:timestamp_seconds) < $threshold
    keep_firing_for: 10m
    labels: {severity: warning}
    annotations:
      summary: Vault's database is outgrowing the disk of {{ $labels.instance }}.
      description: >-
        Apart from 48 MiB that the server reserves, the free space is {{ $value | printf "%.2f" }} times the size of the database.
        A restore needs 3 times that size.
    threshold: {type: number, default: 3, meaning: free space / database}

  - alert: VaultPkiIssuerExpiring
    expr: vault_pki_issuer_usable_until_timestamp_seconds - time() < $threshold
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: >-
        The issuer {{ $labels.issuer }} of {{ $labels.mount }} {{ if lt $value 0.0 }}can no longer serve its roles.{{ else }}can
        serve its roles for only {{ $value | humanizeDuration }}.{{ end }}
      description: >-
        After that time, a new certificate{{ with $labels.role }} of the role {{ . }}{{ end }} would outlive the issuer or its chain.
        Vault refuses it, or it is valid for less time than the role promises. If the time has passed, assess_vault names the
        cause, which can also be a missing or revoked issuer, or a chain that clients reject.
    threshold: {type: duration, default: 30d, meaning: remaining time}
    per: [mount, issuer]
    needs: &issuer_needs issuers that are replaced before its threshold
    unmet_if: &issuer_unmet_if vault_pki_issuer_usable_until_timestamp_seconds - time() > 0 < $threshold

  # With the behavior truncate or permit, Vault issues certificates until the issuer expires.
  - alert: VaultPkiIssuerExpiring
    expr: >-
      (vault_pki_issuer_usable_until_timestamp_seconds{behavior="err"} or vault_pki_issuer_expiry_timestamp_seconds)
      - time() < $threshold
    keep_firing_for: 1m
    labels: {severity: critical}
    annotations:
      summary: >-
        The issuer {{ $labels.issuer }} of {{ $labels.mount }} {{ if lt $value 0.0 }}can no longer serve its roles.{{ else }}can
        serve its roles for only {{ $value | humanizeDuration }}.{{ end }}
      description: >-
        After that time, clients{{ with $labels.role }} of the role {{ . }}{{ end }} cannot renew their certificates, or get
        certificates that expire with the issuer's chain. If the time has passed, assess_vault names the cause, which can also
        be a missing or revoked issuer, or a chain that clients reject.
    threshold: {type: duration, default: 7d, meaning: remaining time}
    per: [mount, issuer]
    needs: *issuer_needs
    unmet_if: *issuer_unmet_if

  # The values are those of the last backup. A CRL that was not overdue then has probably been rebuilt since.
  # Only a warning, because a mount with Vault's defaults has an expired CRL, even if no client checks it.
  - alert: VaultPkiCrlExpiring
    expr: vault_pki_crl_next_update_timestamp_seconds - time() < $threshold and vault_pki_crl_overdue == 1
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: >-
        The CRL of the issuer {{ $labels.issuer }} of {{ $labels.mount }} {{ if lt $value 0.0 }}has expired or is missing.{{ else }}expires
        in {{ $value | humanizeDuration }}.{{ end }}
      description: >-
        Vault also serves an expired CRL. A client that checks it rejects every certificate of this issuer.
    threshold: {type: duration, default: 2d, meaning: remaining time}
    per: [mount, issuer]
    needs: auto_rebuild for the CRL of each PKI mount

  - alert: VaultPkiNotSeen
    expr: vault_pki_read_success == 0
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: The backup on {{ $labels.instance }} cannot read the PKI in {{ $labels.mount }}.
      description: >-
        No alert fires if an issuer or a CRL expires there. The snapshots are not affected. A new mount needs another run
        of protect_vault.
    per: [mount]

  # A node repeats a failed check after ten minutes, so a short outage of the KMS or a half-done change fires nothing.
  - alert: VaultWouldNotStart
    expr: vault_start_check_failed == 1
    for: 15m
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: Vault on {{ $labels.instance }} would not start again.
      description: Do not restart or reboot this node. The cause is in the journal of custodes-start-check.service.

  # A voter that reports nothing does not count as one that could start.
  - alert: VaultQuorumWouldNotStart
    runbook: vault-would-not-start
    expr: >-
      2 * sum by (cluster, vault) (vault_start_check_is_voter * (1 - vault_start_check_failed))
      <= max by (cluster, vault) (vault_start_check_voters and vault_start_check_is_voter * vault_start_check_failed == 1)
    for: 15m
    keep_firing_for: 1m
    labels: {severity: critical}
    annotations:
      summary: After a restart of its nodes, Vault would have no quorum.
      description: Stop all patching, and restart no node. The causes are in the journal of custodes-start-check.service on the nodes.

  - alert: VaultStartInDoubt
    runbook: vault-would-not-start
    expr: vault_start_check_in_doubt == 1
    for: 1h
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: Vault on {{ $labels.instance }} may not start again after a change.
      description: The check cannot judge that change. The journal of custodes-start-check.service has the reason.

  - alert: VaultStartCheckStale
    runbook: vault-would-not-start
    expr: time() - vault_start_check_timestamp_seconds > $threshold
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: The next start of Vault on {{ $labels.instance }} was not checked for {{ $value | humanizeDuration }}.
      description: No alert fires if this node can no longer start. Check custodes-start-check.timer.
    threshold: {type: duration, default: 2d, meaning: age of the last check}
