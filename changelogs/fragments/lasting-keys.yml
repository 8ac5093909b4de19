---
bugfixes:
  - >-
    Tokens, leases, secret IDs, issued certificates and other keys that expire by design no longer count as a mass deletion.
    Their removal no longer marks a snapshot as suspicious, or ends the replay of the archived Raft log early. A large number of them no longer hides a real deletion.
