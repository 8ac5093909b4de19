---
bugfixes:
  - The variables and playbook file names of every release work. ``docs/reference/upgrading.md`` lists them, and the steps of an upgrade.
minor_changes:
  - The new lookup ``renamed`` gives the roles the value of an earlier variable, with a deprecation warning.
