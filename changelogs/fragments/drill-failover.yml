---
minor_changes:
  - dr_drill - the optional part ``failover`` runs a planned failover to the second site and a failback, and records the time and the verdict of each.
