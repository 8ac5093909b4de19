---
# Rotates a root certificate in the trust store of a host.
# The shared settings are in extensions/molecule/config.yml.
scenario:
  name: trust_store
