---
bugfixes:
  - >-
    ca_issuer - for SPIRE, ``state=retired`` waits for the agents and the workloads between the taint and the revocation, and ``state=active``
    waits until the agents have the new root. See the options ``spire_timeout``, ``spire_workloads`` and ``spire_checked_peers``.
  - >-
    ca_issuer - for SPIRE, ``state=prepared`` no longer displaces an old authority that is still trusted, and ``state=retired`` no longer
    succeeds for a mistyped ID while the old authority is still trusted.
