---
minor_changes:
  - trust_store - add the options environment_services (REQUESTS_CA_BUNDLE and NODE_EXTRA_CA_CERTS for systemd services) and registries (Docker, containerd).
  - trust_store - remove a root with state absent from a Java keystore under every alias, and from Debian's cacerts.
  - rotate_root_ca - ca_rotation_bundle defaults to the bundle of each host's distribution.
bugfixes:
  - trust_store - never replace a file, a ConfigMap key or a keystore entry that contains anything other than listed certificates and comments.
  - trust_store - keep the roots that the update of the system trust store adds to a Java keystore.
  - trust_store - detect the distribution by its update command, and compare files by identity instead of by path.
  - trust_store - warn about a damaged certificate in the system bundle instead of failing.
