---
major_changes:
  - assess_monitoring - the new playbook predicts, for any Prometheus and Alertmanager, who is paged for each failure, and when.
