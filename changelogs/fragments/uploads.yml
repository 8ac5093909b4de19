---
bugfixes:
  - Two runs that copy large files to one host at the same time no longer delete each other's files.
