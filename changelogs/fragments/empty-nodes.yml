---
bugfixes:
  - >-
    recover_vault - empty inventory nodes with the same ``node_id``, or with a leftover ``raft/peers.json``, are refused before any change.
    They could not join, or could form a second cluster.
