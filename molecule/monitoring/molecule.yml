---
# Deploys Prometheus, Alertmanager and the watchdog, and stops a monitoring host.
# The shared settings are in extensions/molecule/config.yml.
scenario:
  name: monitoring
