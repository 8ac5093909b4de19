---
security_fixes:
  - dr_drill role - the monitoring part fails if the search for an earlier alert fails. That alert could count as the delivery.
  - >-
    dr_drill role - the test alert and the simulated miner have their own markers, ``drill-ID-alert`` and ``drill-ID-miner``. A hook, or the alert of
    another part, could count as the delivery.
  - vault_recovery_node_check module - the check cannot gain privileges. A local user with a false server could become root.
  - The Vault client refuses a path with ``..``. A role ID could make a root token send a request to another endpoint.
  - vault_escrow_snapshot module - add the option ``sha256``. The playbook no longer follows a link in place of the manifest.
  - vault_raft_restore module - refuses several active nodes even if their cluster IDs differ. A compromised standby could discard the restore.
  - The error page of a proxy no longer counts as Vault's answer that a token is revoked or that a list is empty.
  - vault_generate_root module - add the option ``nodes``. A recovery no longer sends key shares to a leader that is not in the inventory.
  - vault_snapshot_backup module - compares a new snapshot with every required destination, so that one forged manifest cannot hide a loss of data.
  - Modules no longer quote a list that is in place of a dictionary, a part of a URL password, or credentials that Vault repeats in an error.
  - monitoring_rules role - refuses secrets in ``monitoring_rules_labels``, ``monitoring_rules_overrides`` and ``monitoring_rules_runbook_url``.
  - Host detection keeps reporting new findings while its log is unwritable and the queue for that log is full.
  - A Kubernetes namespace can no longer block the roots of other namespaces with a ConfigMap.
  - vault_recovery_postcheck module - add the option ``nodes``, so that the checks never run in another cluster.
  - vault_server role - requires ``vault_server_checksum`` for a binary, because another user could replace the file.
  - Modules refuse an unknown option without a value, and the snapshot CronJob refuses any such option. It can be the end of an unquoted password.
  - Only the standard output of kubectl chooses the port of a port forward. A Kubernetes API server could redirect the token to a local service.
  - vault_server_config module - errors hide the values of the environment file.
  - vault_recovery_node_check module - skips a server that runs as root in a container. Its libraries could gain root on the host.
  - vault_server role - does not open a private configuration directory while it has other files that every user could read.
  - Host detection sends events to the webhooks if it cannot write them to its log, and masks the secrets in ``AuthorizedKeysCommand``.
  - The tasks that apply a ConfigMap or a PrometheusRule show no diff, because the previous object may contain secrets.
  - An incomplete listing no longer makes a host forget its own snapshots. On SeaweedFS, a writer of the bucket could make the host delete them.
  - vault_server_config module - the validation no longer inherits Ansible's terminal, through which Vault's user could forge the result.
breaking_changes:
  - An S3 store refuses a ``prefix`` with ``//``, ``.`` or ``..``, and a key of ``proxies`` other than ``http`` or ``https``.
  - fluent_bit role - the default of ``fluent_bit_local_directory`` is ``/var/lib/fluent-bit/local``. On Ubuntu, another user can write to ``/var/log``.
  - A snapshot name may have only a number in parentheses, because zsh can run other text as a command.
bugfixes:
  - The default work directories and the recovery kit work with ``sudo``, which removes ``PWD``.
  - A flagged copy that you request by name is reported with the time in its manifest. A fetch lists a newer snapshot without a manifest as rejected.
  - vault_raft_snapshot and vault_snapshot_fetch modules - create a missing ``dest`` that ends with a slash. Each run overwrote one file of that name.
  - An S3 download continues after a lost connection. A fetch chose an older snapshot instead.
  - The error page of a proxy no longer counts as a sealed node, as a node without a seal, or as a refused restore.
  - drill_fault module - a slow Alertmanager no longer delays the stop condition.
  - A source cluster that stalls in the TLS handshake counts as not checked. It counted as stopped.
  - An empty page of an S3 listing no longer ends the listing if it names a next page.
  - Old objects for which a store answers HTTP 500 no longer block backups, retention or escrow snapshots.
  - vault_escrow_snapshot module - a failed store no longer prevents the copies in the other stores. A flagged copy no longer counts as verified.
  - A recovery warns about a lock in the snapshot store that it cannot read.
  - prometheus_reload module - fails if Prometheus refuses to format an expression. It treated all expressions as equal.
  - vault_server role - restarts no running node if no node responds. It could leave every node sealed.
  - dr_drill role - waits until the simulated miner runs, and reports if it cannot start. If its alert does not arrive, the error shows the state of the delivery.
  - One manifest for which a store always answers HTTP 503 no longer blocks retention. A snapshot that a listing omits can be fetched by name.
  - Check mode refuses the same work directories as a real recovery or drill.
  - vault_escrow_snapshot module - refuses to start if another user controls the path of an audit log.
