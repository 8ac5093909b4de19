---
bugfixes:
  - ca_issuer, ca_issuer_info - explain a missing PKI mount and a missing ``spire-server``.
  - ca_issuer - say whether a root with a shortened lifetime is already the default issuer.
  - ca_issue_probe - do not advise distributing the root of a certificate that fails the probe.
