---
security_fixes:
  - monitoring_rules - write and remove files with the new module ``safe_file``. The owner of a Prometheus or Grafana directory
    could create a link after the role's check, and root then wrote to another directory.
  - Modules no longer follow root's link in a directory that another group can write to, because a member of that group can rename the link.
  - drill_report, log_marker_info, prometheus_reload, tls_endpoint_info, vault_recovery_preflight - refuse a FIFO or a device in place of a
    report, log file, rule file, trust bundle or key file. A FIFO blocked the task.
  - prometheus_reload - refuse a link that another user controls in the path of a rule file.
