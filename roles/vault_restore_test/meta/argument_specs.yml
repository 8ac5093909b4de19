---
argument_specs:
  main:
    short_description: Prove the newest Vault snapshot by restoring it
    description:
      - Installs the agent and a systemd timer that runs C(custodes restore-test). C(docs/guides/backups.md) describes the setup in Vault.
    options:
      vault_restore_test_state:
        description: V(absent) removes the restore test. It also removes the agent, unless another agent command is configured.
        type: str
        choices: [present, absent]
        default: present
      vault_restore_test_stores:
        description:
          - Snapshot stores (URLs, paths or dictionaries), as in the modules. The test reads the newest snapshot, and writes its result beside it.
          - If empty, C(vault_store) is used.
        type: raw
        default: []
      vault_restore_test_node:
        description:
          - Options of the restored node, such as C(vault_binary), C(seal_options), C(seal_credentials), C(restored_role_id) and C(allowed_hosts).
          - C(docs/reference/backup-rules.md) describes all of them. Key shares are refused.
        type: dict
        default: {}
      vault_restore_test_canaries:
        description: KV secrets that must be readable, as for C(vault kv get).
        type: list
        elements: str
        default: []
      vault_restore_test_credentials:
        description: Secrets, keyed by names that begin with C(restore-). To use one, append C(_credential) to the name of an option.
        type: dict
        no_log: true
        default: {}
      vault_restore_test_max_key_loss_percent:
        description: Largest accepted loss of secrets in one KV mount since the last test that passed.
        type: int
        default: 50
      vault_restore_test_on_calendar:
        description: Schedule in the format of systemd.time(7). Choose a time after the backup, at least once a week.
        type: str
        default: "*-*-* 04:00:00"
      vault_restore_test_io_class:
        description: I/O scheduling class of a run.
        type: str
        choices: [idle, best-effort]
        default: idle
      vault_restore_test_timeout:
        description: Time limit of a run.
        type: str
        default: 2h
      vault_restore_test_memory_max:
        description: Memory limit of a run, including the restored node.
        type: str
        default: "50%"
      vault_restore_test_metrics_directory:
        description: >-
          Directory that the node_exporter textfile collector reads. If empty, no metrics are written.
          With the default, the role uses the directory of the running exporter.
        type: str
        default: /var/lib/prometheus/node-exporter
      vault_restore_test_verify:
        description: Whether to run the test to verify each change. If the run fails, the play fails.
        type: bool
        default: true
