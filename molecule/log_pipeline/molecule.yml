---
# Deploys Fluent Bit, and interrupts the delivery to two log stores.
# The shared settings are in extensions/molecule/config.yml.
scenario:
  name: log_pipeline
