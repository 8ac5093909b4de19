---
bugfixes:
  - recover_vault - refuse a malformed login, such as a token with a line break or a missing token file, before a node is changed.
