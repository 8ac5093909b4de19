---
minor_changes:
  - >-
    Proof: the isolated node of restore tests, proofs, the escrow and single secrets starts on a data directory that is written from the snapshot.
    It needs no initialization and no upload. Vault Enterprise and untested versions still get the snapshot through the API.
