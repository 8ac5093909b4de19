---
bugfixes:
  - >-
    Host detection - A high or critical alert that every webhook has refused with a 4xx status is offered again for a day.
    It was dropped.
  - >-
    Host detection - A new user of an unchanged rule of sudo is a high finding, such as a new member of a group that sudoers names.
    Group names can have spaces.
  - >-
    The services of the watchdog, the canary, the backup agents and Fluent Bit start while ``/tmp`` is full or read-only.
    Deploy them again to get the new units.
