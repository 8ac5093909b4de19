---
# meta/argument_specs.yml describes each variable. `make format` copies the values from module_utils/vault/protection/settings.py.
vault_restore_test_state: present
vault_restore_test_stores: []
vault_restore_test_node: {}
vault_restore_test_canaries: []
vault_restore_test_credentials: {}
vault_restore_test_max_key_loss_percent: 50
vault_restore_test_on_calendar: "*-*-* 04:00:00"
vault_restore_test_timeout: 2h
vault_restore_test_io_class: idle
vault_restore_test_memory_max: "50%"
# With the default, the role uses the directory of the running node_exporter.
vault_restore_test_metrics_directory: /var/lib/prometheus/node-exporter
vault_restore_test_verify: true
