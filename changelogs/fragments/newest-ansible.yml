---
minor_changes:
  - >-
    ansible-core 2.22 and Python 3.14 and 3.15 are supported. Only secrets are below ``no_log`` options and in the kit's encrypted file,
    so that version no longer masks names, addresses and paths. Run ``protect_vault`` to get a kit that is readable with it.
