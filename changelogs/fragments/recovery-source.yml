---
bugfixes:
  - >-
    Recovery: the check for a running source cluster asks every member that the snapshot lists. It passed if only the node that took the snapshot was down.
    If the address of a member is unknown, the result is ``not checked``.
