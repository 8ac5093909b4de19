---
minor_changes:
  - >-
    All jobs: ``ansible-doc -l`` lists the modules for the collection's roles below ``internal``, and marks such filters and roles. Every name keeps
    working. ``playbooks/README.md`` lists the playbooks by job.
  - >-
    All jobs: ansible-core 2.22 and Python 3.14 and 3.15 are supported. Only secrets are below ``no_log`` options and in the kit's encrypted file, so that
    version no longer masks names, addresses and paths. Run ``protect_vault`` to get a kit that is readable with it.
  - >-
    All jobs: The rollout example has a ``site.yml``, and takes ten commands.
