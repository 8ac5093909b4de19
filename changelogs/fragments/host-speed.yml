---
minor_changes:
  - >-
    The recoveries, the failovers and ``protect_vault`` send their code to a host only once. The host keeps it in the private directory
    ``/tmp/custodes-code-*`` until the run ends.
  - recover_vault - a takeover on blank hosts installs the agents' Python packages while the servers elect and unseal.
