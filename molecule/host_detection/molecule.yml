---
# Deploys host detection, simulates an intruder, and assesses the hosts.
# The shared settings are in extensions/molecule/config.yml.
scenario:
  name: host_detection
