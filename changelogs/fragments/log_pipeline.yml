---
major_changes:
  - >-
    deploy_log_pipeline playbook, fluent_bit role - ship every log line to two independent backends and to a local file, on hosts with systemd
    or on Kubernetes. The role rejects configurations that would silently lose log lines.
minor_changes:
  - >-
    prove_log_pipeline playbook, log_marker and log_marker_info modules - log a line with a unique ID on every host, and verify that it
    reaches every backend.
