---
minor_changes:
  - >-
    modules - ``ansible-doc -l`` marks the modules that were written for the roles with ``(Internal)``. If no role uses
    such a module any more, its page names the successor, and the module keeps working.
