---
__vault_restore_test_agent: /usr/local/bin/custodes
__vault_restore_test_interpreter: /opt/custodes/venv/bin/python
__vault_restore_test_command: "{{ __vault_restore_test_agent }} restore-test --config /etc/custodes/restore-test.json"
__vault_restore_test_config:
  stores: "{{ vault_restore_test_stores | custodes.security_dr.stores('vault_restore_test_stores') }}"
  node: "{{ vault_restore_test_node }}"
  canaries: "{{ vault_restore_test_canaries }}"
  max_key_loss_percent: "{{ vault_restore_test_max_key_loss_percent | int }}"
  state_directory: /var/lib/custodes/restore-test
  metrics_file: "{{ (vault_restore_test_metrics_directory ~ '/vault_restore_test.prom') if vault_restore_test_metrics_directory | length > 0 else none }}"
