---
bugfixes:
  - >-
    rotate_root_ca, recover_ca - stop before the activation and the reissue if an endpoint names the old root as a client CA, but not the new root.
    Such a server rejected every renewed client, although the run succeeded. The result names the endpoints whose client CAs are unknown.
