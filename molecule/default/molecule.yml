---
# Deploys Vault on three hosts, with backups, a canary and a restore test.
# The shared settings are in extensions/molecule/config.yml.
scenario:
  name: default
  test_sequence: [destroy, create, check, converge, idempotence, verify, destroy]
