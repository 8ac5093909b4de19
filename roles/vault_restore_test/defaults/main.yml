---
# absent removes the restore test. It also removes the agent, unless another agent command is configured.
vault_restore_test_state: present
# Snapshot stores, as in the modules. The test reads the newest snapshot, and writes its result beside it.
vault_restore_test_stores: []
# Options of the restored node, such as seal_options, restored_role_id and allowed_hosts. Key shares are refused.
vault_restore_test_node: {}
# KV secrets that must be readable, as for vault kv get.
vault_restore_test_canaries: []
# Secrets, keyed by names that begin with restore-. To use one, append _credential to the name of an option.
vault_restore_test_credentials: {}
# Largest accepted loss of secrets in one KV mount since the last test that passed.
vault_restore_test_max_key_loss_percent: 50
# Schedule in the format of systemd.time(7). Choose a time after the backup, at least once a week.
vault_restore_test_on_calendar: "*-*-* 04:00:00"
# Time limit of a run.
vault_restore_test_timeout: 2h
# I/O scheduling class of a run: idle or best-effort.
vault_restore_test_io_class: idle
# Memory limit of a run, including the restored node.
vault_restore_test_memory_max: "50%"
# Directory that the node_exporter textfile collector reads. If empty, no metrics are written.
vault_restore_test_metrics_directory: /var/lib/prometheus/node-exporter
# Whether to run the test to verify each change. If the run fails, the play fails.
vault_restore_test_verify: true
