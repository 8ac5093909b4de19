---
# The rows of the table of formats in docs/development/stored-formats.md. `make format` takes each version from the code.
#
#   constant:  the version that the code writes, below plugins/module_utils
#   field:     the version field, if it is not `format`
#   is_read:   false for a report that the collection never reads
#   retired:   the last version of a format that the code no longer writes
- data: "[snapshot manifest](../reference/snapshot-manifest.md), configuration snapshot"
  file: "`NAME.snap.json`"
  constant: vault.snapshot.manifest.FORMAT
- data: "[authentication of a manifest or a test result](../reference/backup-rules.md#authentic-snapshots)"
  file: "`authentication` in its file"
  constant: vault.snapshot.authentication.FORMAT
- data: "[archived Raft log](../reference/backup-rules.md#the-archived-log)"
  file: "each object in `log/`"
  constant: vault.raft_log.segments.FORMAT
- data: "restore test result"
  file: "`NAME.restore-test.snap.json`"
  constant: vault.snapshot.manifest.FORMAT
- data: "evidence of restore tests and proofs"
  file: "`restore-evidence.snap.json`"
  constant: vault.catalog.trials.evidence.FORMAT
- data: "last result of `prove_vault` 1.1"
  file: "`last-proof.snap.json`"
  retired: 1
- data: "deadlines of [new targets](../reference/derived-values.md#new-targets)"
  file: "a comment in `monitoring-health.yml`"
  constant: monitoring.alerts.awaited.FORMAT
- data: "state of the backup"
  file: "`state.json`"
  constant: vault.backup.state.FORMAT
- data: "state of the restore test"
  file: "`state.json`"
  constant: vault.proof.restore_test.STATE_FORMAT
- data: "[recovery record](../reference/recovery-record.md)"
  file: "`recovery-TIME.json`"
  constant: vault.recovery.report.record.RECORD_FORMAT
- data: "recovery journal"
  file: "`journal.json`"
  constant: vault.recovery.engine.journal_formats.JOURNAL_FORMAT
- data: "[record of the active site](../guides/second-site.md)"
  file: "`/etc/custodes/site.json`"
  constant: vault_api.sites.record.FORMAT
- data: "recovery kit"
  file: "`kit.json`"
  constant: vault.kit.directory.FORMAT
- data: "[saved servers](../reference/recovery-rules.md#blank-hosts) in a kit"
  file: "`servers.json`"
  constant: vault.kit.servers.FORMAT
- data: "Helm release and CronJob in a kit"
  file: "`kubernetes/namespace.json`, also for the encrypted files beside it"
  constant: vault.kit.namespace.FORMAT
- data: "[published content of a kit](../reference/recovery-rules.md#the-kits-content)"
  file: "`kit.json` in each object in `kit/`"
  constant: vault.kit.directory.FORMAT
- data: wrapped kit key
  file: "the secret `custodes/kit` in Vault"
  constant: vault.protection.for_kit.in_vault.FORMAT
- data: record of the kit in a store
  file: "`kit-record.snap.json`"
  constant: vault.catalog.kit_record.FORMAT
- data: "[test of the locks](../reference/backup-rules.md#locks) in a store"
  file: "`lock-probe.json`"
  constant: vault.stores.lock_probe.FORMAT
- data: note of a restore on a node
  file: "`/etc/custodes/restored.json`"
  constant: vault.backup.restore_note.FORMAT
- data: "[receipt of a delivery test](../guides/monitoring.md#prove-a-receiver)"
  file: "an expired silence in Alertmanager; one of another version proves nothing"
  constant: monitoring.alertmanager.receipts.FORMAT
- data: "stores that `protect_vault` has added to an agent"
  file: "`/etc/custodes/protect_vault.json`"
  constant: vault.node.agent.jobs.ADDED_STORES_FORMAT
- data: "restore marker"
  file: "`marker.json`"
  constant: vault.recovery.restore.marker.FORMAT
- data: "recovery lock on a node"
  file: "`/run/vault-recovery.lock/ID`"
  constant: vault.node.lock.FORMAT
- data: "recovery lock in a store"
  file: "`recovery-lock-ID.snap.json`"
  constant: vault.snapshot.manifest.FORMAT
- data: "lost-window record"
  file: "`lost-window.json`"
  constant: vault.lost_window.job.FORMAT
- data: "record of [an intrusion](../runbooks/disasters/intruder-changes.md)"
  file: "`vault-intrusion-PERIOD/record.json`"
  constant: vault.intrusion.record.FORMAT
- data: "[drill record](../reference/drill-record.md) and drill journal"
  file: "`drill-ID.json`, `open.json`"
  constant: drill.history.versions.SCHEMA_VERSION
  field: "`schema_version`"
- data: "[plan of a drill](../guides/drills.md#add-parts)"
  file: "`drill.yml`"
  constant: drill.plan.values.FORMAT
- data: "state of a drill's fault and of the DR cluster"
  file: "`/run/custodes-drill/NAME.json`, `dr-cluster.restored`"
  constant: drill.history.versions.SCHEMA_VERSION
  field: "`schema_version`"
- data: "detection baseline"
  file: "`baseline.json`"
  constant: detection.changes.baseline.VERSION
  field: "`baseline.version`"
- data: "detection and watchdog state"
  file: "`state.json`"
  constant: detection.state.scan_state.FORMAT_VERSION
  field: "`scan_state.format`"
- data: "result of the daily sweep"
  file: "`sweep.json`"
  constant: detection.sweep.VERSION
  field: "`version`"
- data: "[accepted findings](../reference/host-assessment.md#accepting-a-finding)"
  file: "`accepted.json`"
  constant: detection.state.accepted.FORMAT
- data: "[declarations of plays](../guides/host-detection.md#declare-the-changes-of-a-play)"
  file: "`declared.json`"
  constant: detection.state.declared.FORMAT
- data: "[lines of the baseline's files](../reference/host-assessment.md#rows-and-ids)"
  file: "`lines.txt`"
  constant: detection.changes.known_lines.FORMAT
  field: "first line"
- data: "checksums of the files that the collection has written on a host"
  file: "`receipts.json`"
  constant: base.host.receipts.FORMAT
- data: "digest of a host's last rollout, which any rollout may replace"
  file: "`installed.json`"
  constant: detection.fleet.installation.FORMAT
- data: "[assessment of the monitoring](../reference/monitoring-assessment.md#json)"
  file: "`monitoring-assessment.json`"
  constant: monitoring.assessment.job.FORMAT
  is_read: false
- data: "[assessment of the hosts](../reference/host-assessment.md#json)"
  file: "`host-assessment.json`"
  constant: detection.fleet.view.FORMAT
  is_read: false
- data: "summary of a detection rollout"
  file: "`summary.json`"
  constant: detection.fleet.rollout.SUMMARY_FORMAT
  field: "`version`"
- data: "workloads of [the alerts](../guides/monitoring.md#kubernetes)"
  file: "the annotation `custodes/watched`"
  constant: monitoring.pods.record.FORMAT
- data: "state of the Fluent Bit service that the pipeline has replaced"
  file: "`fluent-bit.service.orig.json`"
  constant: logs.host.earlier_service.FORMAT
- data: "[rotations](../reference/limitations.md#rotated-files) that Fluent Bit has missed"
  file: "the tables `custodes_events` and `custodes_format` in `tail-HASH.db`"
  constant: logs.host.resume.FORMAT
- data: "[proof](../guides/proof.md)"
  file: "`vault-proof.json`"
  constant: vault.proof.run.FORMAT
  is_read: false
- data: "[assessment](../reference/assessment.md)"
  file: "`vault-assessment.json`"
  constant: vault.assessment.job.FORMAT
  is_read: false
