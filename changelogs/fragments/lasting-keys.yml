---
bugfixes:
  - >-
    Tokens, leases, secret IDs, issued certificates and other keys that expire by design no longer count as a mass deletion.
    Their removal flags no snapshot and does not stop ``latest`` in the archived log, and a flood of them hides no real deletion.
