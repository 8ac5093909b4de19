---
minor_changes:
  - >-
    ``ansible-doc -l`` lists the modules for the collection's roles below ``internal``, and marks such filters and roles. Every name keeps working.
    ``playbooks/README.md`` lists the playbooks by job.
