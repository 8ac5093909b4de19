---
security_fixes:
  - >-
    host_detection role - count every file and directory that the scan reaches through a path of a user against that user's limits.
    A local user could use links to directories to prevent the scan of root's files. Existing baselines remain valid.
  - >-
    host_detection role - omit the hash and the excerpt from a finding if a user's link leads to a file that the user cannot read.
